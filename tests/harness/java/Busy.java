import java.io.FileReader;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.Random;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * The load of an ordinary cluster: {@code Busy CLIENT_PROPERTIES TOPICS COMMAND …}. Each topic has six partitions.
 *
 * <ul>
 *   <li>{@code create REPLICAS} creates the topics that are missing.
 *   <li>{@code commit GROUPS ROUNDS} commits an offset in every partition for each group, in each round.
 *   <li>{@code run CHURN} sends records with random arrivals until it is killed. Every second topic has a group, which commits
 *       the acknowledged offsets. If CHURN is true, further topics and groups come and go.
 * </ul>
 *
 * The last digit of a topic's number selects its kind.
 */
public class Busy {
    private static final int BURSTS = 0, EXPIRES = 1, COMPACTED = 2, PURGED = 3;
    private static final int PARTITIONS = 6;
    private static final int TICKS_PER_SECOND = 10;

    private final Properties properties = new Properties();
    private final Map<TopicPartition, Long> ends = new ConcurrentHashMap<>();
    private final Random random = new Random(1);
    private final int topics;
    private final Admin admin;

    private Busy(String[] arguments) throws Exception {
        try (var file = new FileReader(arguments[0])) {
            properties.load(file);
        }
        topics = Integer.parseInt(arguments[1]);
        admin = Admin.create(properties);
    }

    public static void main(String[] arguments) throws Exception {
        var busy = new Busy(arguments);
        try (busy.admin) {
            switch (arguments[2]) {
                case "create" -> busy.create(Short.parseShort(arguments[3]));
                case "commit" -> busy.commit(Integer.parseInt(arguments[3]), Integer.parseInt(arguments[4]));
                case "run" -> busy.run(Boolean.parseBoolean(arguments[3]));
                default -> throw new IllegalArgumentException(arguments[2]);
            }
        }
    }

    private void create(short replicas) throws Exception {
        var all = new ArrayList<NewTopic>();
        for (int topic = 0; topic < topics; topic++) {
            all.add(new NewTopic("busy-" + topic, PARTITIONS, replicas).configs(switch (topic % 10) {
                case EXPIRES -> Map.of("retention.ms", "60000", "segment.ms", "30000");
                case COMPACTED -> Map.of("cleanup.policy", "compact", "segment.ms", "30000");
                default -> Map.of();
            }));
        }
        var existing = admin.listTopics().names().get();
        all.removeIf(topic -> existing.contains(topic.name()));
        admin.createTopics(all).all().get();
    }

    private void commit(int groups, int rounds) throws Exception {
        var offsets = new HashMap<TopicPartition, OffsetAndMetadata>();
        for (int topic = 0; topic < topics; topic++) {
            offsets.putAll(endsOf(topic, OffsetAndMetadata::new));
        }
        for (int index = 0; index < groups * rounds; index++) {
            admin.alterConsumerGroupOffsets("dormant-" + index % groups, offsets).all().get();
        }
    }

    private <T> Map<TopicPartition, T> endsOf(int topic, Function<Long, T> wrap) {
        var result = new HashMap<TopicPartition, T>();
        for (int index = 0; index < PARTITIONS; index++) {
            var partition = new TopicPartition("busy-" + topic, index);
            result.put(partition, wrap.apply(ends.getOrDefault(partition, 0L)));
        }
        return result;
    }

    private void run(boolean hasChurn) throws Exception {
        ProcessHandle.current().parent().ifPresent(test -> test.onExit().thenRun(() -> Runtime.getRuntime().halt(1)));
        // The outage of an offline migration lasts as long as the test needs it.
        properties.put("delivery.timeout.ms", "3600000");
        properties.put("max.block.ms", "3600000");
        var producer = new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer());
        sendHistory(producer);
        for (int second = 0; ; second++) {
            for (int tick = 0; tick < TICKS_PER_SECOND; tick++) {
                for (int topic = 0; topic < topics; topic++) {
                    if (random.nextDouble() * TICKS_PER_SECOND < rate(topic, second)) {
                        send(producer, topic, null, 0);
                    }
                }
                Thread.sleep(1000 / TICKS_PER_SECOND);
            }
            administer(second);
            if (hasChurn) {
                churn(second);
            }
            System.out.println("second " + second);
        }
    }

    /** Gives each partition a record, and the topics with bursts the timestamps of earlier ones. */
    private void sendHistory(KafkaProducer<String, String> producer) {
        for (int topic = 0; topic < topics; topic++) {
            for (int age = topic % 10 == BURSTS ? 400 : 0; age > 0; age--) {
                if (rate(topic, -age) > 0) {
                    send(producer, topic, null, age);
                }
            }
            for (int partition = 0; partition < PARTITIONS; partition++) {
                send(producer, topic, partition, 0);
            }
        }
        producer.flush();
    }

    /** Returns the records per second. A pause between two bursts is longer than a restart can explain. */
    private static double rate(int topic, int second) {
        if (topic == BURSTS) {
            return Math.floorMod(second, 110) < 40 ? 4 : 0;
        }
        if (topic % 10 == BURSTS) {
            return Math.floorMod(second + 3 * topic, 300) < 150 ? 4 : 0;
        }
        return 0.2 + 0.3 * (topic % 7);
    }

    private void send(KafkaProducer<String, String> producer, int topic, Integer partition, int ageSeconds) {
        long time = System.currentTimeMillis() - 1000L * ageSeconds;
        var record = new ProducerRecord<>("busy-" + topic, partition, time, "key-" + random.nextInt(60), "value");
        producer.send(record, (sent, error) -> {
            if (error != null) {
                error.printStackTrace();
                Runtime.getRuntime().halt(1);
            }
            ends.merge(new TopicPartition(sent.topic(), sent.partition()), sent.offset() + 1, Math::max);
        });
    }

    /** These requests may fail, as they do whenever too few brokers are live for a new topic. */
    private void administer(int second) {
        for (int topic = 0; topic < topics; topic++) {
            if (topic % 2 == 0 && (second + topic) % 5 == 0) {
                admin.alterConsumerGroupOffsets("busy-" + topic, endsOf(topic, OffsetAndMetadata::new));
            }
            if (topic % 10 == PURGED && second % 10 == 0) {
                admin.deleteRecords(endsOf(topic, RecordsToDelete::beforeOffset));
            }
        }
    }

    private void churn(int second) {
        String current = "brief-" + second / 15, previous = "brief-" + (second / 15 - 1);
        admin.alterConsumerGroupOffsets(current, endsOf(topics - 1, OffsetAndMetadata::new));
        if (second % 15 == 5) {
            admin.deleteConsumerGroups(List.of(previous));
            admin.createTopics(List.of(new NewTopic(current, Optional.of(PARTITIONS), Optional.empty())));
            admin.deleteTopics(List.of(previous));
        }
    }
}
