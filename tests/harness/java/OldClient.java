import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;
import java.util.concurrent.Future;
import kafka.consumer.Consumer;
import kafka.consumer.ConsumerConfig;
import kafka.consumer.ConsumerIterator;
import kafka.javaapi.consumer.ConsumerConnector;
import kafka.message.MessageAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Writes and reads with the clients of Kafka 0.8.2 to 0.10.2, on Java 8: {@code OldClient ZOOKEEPER BROKERS COMMAND …}.
 *
 * Each command is one argument. Records are printed as {@code Witness} prints them.
 */
public class OldClient {
    public static void main(String[] arguments) throws Exception {
        for (int i = 2; i < arguments.length; i++) {
            String[] words = arguments[i].split(" ");
            switch (words[0]) {
                // produce TOPIC RECORDS CODEC: writes RECORDS records to each partition
                case "produce":
                    produce(arguments[1], words[1], Integer.parseInt(words[2]), words[3]);
                    break;
                // consume TOPIC RECORDS GROUP kafka|zookeeper: reads and prints RECORDS records, and commits to that storage
                case "consume":
                    consume(arguments[0], words[1], Integer.parseInt(words[2]), words[3], words[4]);
                    break;
                default:
                    throw new IllegalArgumentException("unknown command: " + arguments[i]);
            }
        }
    }

    private static void produce(String brokers, String topic, int records, String codec) throws Exception {
        Properties settings = new Properties();
        settings.put("bootstrap.servers", brokers);
        settings.put("acks", "all");
        settings.put("compression.type", codec);
        // A new partition may not have a leader yet.
        settings.put("retries", "100");
        settings.put("max.in.flight.requests.per.connection", "1");
        try (KafkaProducer<byte[], byte[]> producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer())) {
            List<Future<?>> responses = new ArrayList<>();
            for (int partition = 0; partition < producer.partitionsFor(topic).size(); partition++) {
                for (int i = 0; i < records; i++) {
                    String key = topic + "-" + partition + "-" + i;
                    responses.add(producer.send(new ProducerRecord<>(topic, partition, bytes(key), bytes("value of " + key))));
                }
            }
            for (Future<?> response : responses) {
                response.get();
            }
        }
    }

    private static void consume(String zookeeper, String topic, int records, String group, String storage) throws Exception {
        Properties settings = new Properties();
        settings.put("zookeeper.connect", zookeeper);
        settings.put("zookeeper.session.timeout.ms", "30000");
        settings.put("group.id", group);
        settings.put("offsets.storage", storage);
        settings.put("dual.commit.enabled", "false");
        settings.put("auto.commit.enable", "false");
        settings.put("auto.offset.reset", "smallest");
        settings.put("consumer.timeout.ms", "60000");
        ConsumerConnector consumer = Consumer.createJavaConsumerConnector(new ConsumerConfig(settings));
        try {
            ConsumerIterator<byte[], byte[]> stream = consumer.createMessageStreams(Collections.singletonMap(topic, 1)).get(topic).get(0).iterator();
            Map<Integer, List<MessageAndMetadata<byte[], byte[]>>> partitions = new TreeMap<>();
            for (int i = 0; i < records; i++) {
                MessageAndMetadata<byte[], byte[]> record = stream.next();
                partitions.computeIfAbsent(record.partition(), partition -> new ArrayList<>()).add(record);
            }
            consumer.commitOffsets(true);
            for (List<MessageAndMetadata<byte[], byte[]>> partition : partitions.values()) {
                print(partition);
            }
        } finally {
            consumer.shutdown();
        }
    }

    private static void print(List<MessageAndMetadata<byte[], byte[]>> records) throws Exception {
        MessageDigest sha = MessageDigest.getInstance("SHA-256");
        for (MessageAndMetadata<byte[], byte[]> record : records) {
            sha.update(bytes(record.offset() + " " + timestamp(record) + " "));
            sha.update(record.key());
            sha.update(record.message());
        }
        MessageAndMetadata<byte[], byte[]> first = records.get(0);
        System.out.printf("%s-%d: %d records, offsets %d to %d, sha %016x%n", first.topic(), first.partition(), records.size(),
                first.offset(), records.get(records.size() - 1).offset(), ByteBuffer.wrap(sha.digest()).getLong());
    }

    /** Returns the record's timestamp, or -1 before Kafka 0.10, which has none. */
    private static Object timestamp(MessageAndMetadata<byte[], byte[]> record) throws Exception {
        try {
            return MessageAndMetadata.class.getMethod("timestamp").invoke(record);
        } catch (NoSuchMethodException e) {
            return -1;
        }
    }

    private static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }
}
