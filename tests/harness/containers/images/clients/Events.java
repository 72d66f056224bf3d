import java.time.Duration;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.utils.Utils;

/** Creates or prints the topic {@code events}: {@code Events CLIENT_PROPERTIES create|print REPLICAS}. */
public class Events {
    private static final String TOPIC = "events";
    private static final List<TopicPartition> PARTITIONS = List.of(new TopicPartition(TOPIC, 0), new TopicPartition(TOPIC, 1));
    private static final long DEADLINE = System.nanoTime() + Duration.ofMinutes(5).toNanos();

    public static void main(String[] arguments) throws Exception {
        Properties properties = Utils.loadProps(arguments[0]);
        if (arguments[1].equals("create")) {
            create(properties, Short.parseShort(arguments[2]));
        } else {
            print(properties);
        }
    }

    private static void create(Properties properties, short replicas) throws Exception {
        try (Admin admin = Admin.create(properties)) {
            while (admin.describeCluster().nodes().get().size() < replicas) {
                checkDeadline(replicas + " brokers");
                Thread.sleep(500);
            }
            admin.createTopics(List.of(new NewTopic(TOPIC, PARTITIONS.size(), replicas))).all().get();
        }
    }

    private static void print(Properties properties) {
        properties.put("isolation.level", "read_committed");
        properties.put("auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(PARTITIONS);
            consumer.endOffsets(PARTITIONS).forEach((partition, end) -> {
                while (consumer.position(partition) < end) {
                    checkDeadline("offset " + end + " of " + partition);
                    consumer.poll(Duration.ofMillis(500)).forEach(event -> System.out.println(event.key() + " " + event.value()));
                }
            });
        }
    }

    private static void checkDeadline(String awaited) {
        if (System.nanoTime() - DEADLINE > 0) {
            throw new IllegalStateException("timed out waiting for " + awaited);
        }
    }
}
