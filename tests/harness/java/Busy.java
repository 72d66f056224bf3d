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
 *   <li>{@code create} creates the topics.
 *   <li>{@code commit GROUPS ROUNDS} commits an offset in every partition for each group, in each round.
 *   <li>{@code run} sends records with random arrivals until it is killed. Every second topic has a group, which commits
 *       the acknowledged offsets. Further topics and groups come and go.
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
                case "create" -> busy.create();
                case "commit" -> busy.commit(Integer.parseInt(arguments[3]), Integer.parseInt(arguments[4]));
                case "run" -> busy.run();
                default -> throw new IllegalArgumentException(arguments[2]);
            }
        }
    }

    private void create() throws Exception {
        var all = new ArrayList<NewTopic>();
        for (int topic = 0; topic < topics; topic++) {
            all.add(newTopic("busy-" + topic).configs(switch (topic % 10) {
                case EXPIRES -> Map.of("retention.ms", "60000", "segment.ms", "30000");
                case COMPACTED -> Map.of("cleanup.policy", "compact", "segment.ms", "30000");
                default -> Map.of();
            }));
        }
        admin.createTopics(all).all().get();
    }

    private static NewTopic newTopic(String name) {
        return new NewTopic(name, Optional.of(PARTITIONS), Optional.empty());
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

    private void run() throws Exception {
        ProcessHandle.current().parent().ifPresent(test -> test.onExit().thenRun(() -> Runtime.getRuntime().halt(1)));
        var producer = new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer());
        for (int second = 0; ; second++) {
            for (int tick = 0; tick < TICKS_PER_SECOND; tick++) {
                for (int topic = 0; topic < topics; topic++) {
                    if (random.nextDouble() * TICKS_PER_SECOND < rate(topic, second)) {
                        send(producer, topic);
                    }
                }
                Thread.sleep(1000 / TICKS_PER_SECOND);
            }
            administer(second);
            System.out.println("second " + second);
        }
    }

    /** Returns the records per second. A pause between two bursts is longer than a restart can explain. */
    private static double rate(int topic, int second) {
        if (topic % 10 == BURSTS) {
            return (second + topic) % 110 < 40 ? 4 : 0;
        }
        return 0.2 + 0.3 * (topic % 7);
    }

    private void send(KafkaProducer<String, String> producer, int topic) {
        producer.send(new ProducerRecord<>("busy-" + topic, "key-" + random.nextInt(60), "value"), (sent, error) -> {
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
        String current = "brief-" + second / 15, previous = "brief-" + (second / 15 - 1);
        admin.alterConsumerGroupOffsets(current, endsOf(topics - 1, OffsetAndMetadata::new));
        if (second % 15 == 5) {
            admin.createTopics(List.of(newTopic(current)));
            admin.deleteTopics(List.of(previous));
            admin.deleteConsumerGroups(List.of(previous));
        }
    }
}
