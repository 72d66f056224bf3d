import java.io.FileReader;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ListTopicsOptions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.admin.TopicDescription;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.TopicPartitionInfo;
import org.apache.kafka.common.errors.TopicAuthorizationException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Writes and reads a cluster's data with Kafka's Java clients: {@code Witness CLIENT_PROPERTIES COMMAND …}.
 *
 * The output is sorted and deterministic, so that two runs over the same data can be compared.
 */
public class Witness {
    private static final Duration POLL = Duration.ofMillis(200);
    private static final Comparator<TopicPartition> ORDER =
            Comparator.comparing(TopicPartition::topic).thenComparingInt(TopicPartition::partition);

    private final Properties properties = new Properties();

    public static void main(String[] arguments) throws Exception {
        var witness = new Witness();
        try (var file = new FileReader(arguments[0])) {
            witness.properties.load(file);
        }
        witness.run(arguments[1], List.of(arguments).subList(2, arguments.length));
    }

    private void run(String command, List<String> arguments) throws Exception {
        switch (command) {
            // create NAME PARTITIONS REPLICATION [KEY=VALUE …]
            case "create" -> create(newTopic(arguments.get(0), number(arguments, 1), number(arguments, 2)), arguments.subList(3, arguments.size()));
            // assign NAME 1,2;2,3 [KEY=VALUE …]: each partition's replicas
            case "assign" -> create(new NewTopic(arguments.get(0), assignment(arguments.get(1))), arguments.subList(2, arguments.size()));
            // produce TOPIC RECORDS VALUE_BYTES DISTINCT_KEYS: writes RECORDS records to each partition
            case "produce" -> produce(arguments.get(0), number(arguments, 1), number(arguments, 2), number(arguments, 3));
            // backdate TOPIC MILLIS: writes one record to partition 0, with a timestamp MILLIS in the past
            case "backdate" -> backdate(arguments.get(0), number(arguments, 1));
            // transactions TOPIC RECORDS: a committed and an aborted transaction over all partitions
            case "transactions" -> transactions(arguments.get(0), number(arguments, 1));
            // consume GROUP TOPIC RECORDS: reads RECORDS records as a group member, then commits half of each position
            case "consume" -> consume(arguments.get(0), arguments.get(1), number(arguments, 2));
            // remaining GROUP TOPIC: reads the records after the committed offsets, without joining the group
            case "remaining" -> remaining(arguments.get(0), arguments.get(1));
            // resume GROUP TOPIC: reads the records after the committed offsets as a group member
            case "resume" -> resume(arguments.get(0), arguments.get(1));
            // join GROUP TOPIC: joins the group and leaves it, without a commit
            case "join" -> join(arguments.get(0), arguments.get(1));
            // contents [REGEX …]: every record of every other topic
            case "contents" -> contents(arguments);
            // partitions: id of each topic, leader epoch and end offset of each partition
            case "partitions" -> partitions();
            // await BROKERS SECONDS leaders|isr [TOPIC-PARTITION …]: waits until all other partitions have a leader or a full ISR
            case "await" -> await(number(arguments, 0), number(arguments, 1), arguments.get(2), arguments.subList(3, arguments.size()));
            // write TOPIC: writes one record, and prints "allowed" or "denied"
            case "write" -> write(arguments.get(0));
            // defaults: creates a topic without any settings, and prints those that it received
            case "defaults" -> defaults();
            // ping: authenticates and prints the number of brokers
            case "ping" -> ping();
            default -> throw new IllegalArgumentException("unknown command: " + command);
        }
    }

    private static int number(List<String> arguments, int index) {
        return Integer.parseInt(arguments.get(index));
    }

    private static NewTopic newTopic(String name, int partitions, int replication) {
        return new NewTopic(name, Optional.of(partitions), Optional.of((short) replication));
    }

    private static Map<Integer, List<Integer>> assignment(String text) {
        var assignment = new HashMap<Integer, List<Integer>>();
        for (String replicas : text.split(";")) {
            assignment.put(assignment.size(), List.of(replicas.split(",")).stream().map(Integer::valueOf).toList());
        }
        return assignment;
    }

    private void create(NewTopic topic, List<String> configs) throws Exception {
        topic.configs(configs.stream().map(config -> config.split("=", 2)).collect(Collectors.toMap(c -> c[0], c -> c[1])));
        try (Admin admin = Admin.create(properties)) {
            admin.createTopics(List.of(topic)).all().get();
        }
    }

    private KafkaProducer<byte[], byte[]> producer(String transactionalId) {
        var settings = new Properties();
        settings.putAll(properties);
        settings.put("acks", "all");
        settings.put("linger.ms", "20");
        if (transactionalId != null) {
            settings.put("transactional.id", transactionalId);
        }
        return new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
    }

    private void produce(String topic, int records, int valueBytes, int distinctKeys) {
        try (var producer = producer(null)) {
            send(producer, topic, "record", records, valueBytes, distinctKeys);
        }
    }

    private void backdate(String topic, int millis) throws Exception {
        try (var producer = producer(null)) {
            producer.send(new ProducerRecord<>(topic, 0, System.currentTimeMillis() - millis, bytes("late"), bytes("late"))).get();
        }
    }

    private void write(String topic) throws Exception {
        // An idempotent producer would be denied its producer id instead of the write.
        properties.put("enable.idempotence", "false");
        try (var producer = producer(null)) {
            producer.send(new ProducerRecord<>(topic, bytes("key"), bytes("value"))).get();
            System.out.println("allowed");
        } catch (ExecutionException e) {
            if (!(e.getCause() instanceof TopicAuthorizationException)) {
                throw e;
            }
            System.out.println("denied");
        }
    }

    private void defaults() throws Exception {
        String name = "defaults-" + System.nanoTime();
        try (Admin admin = Admin.create(properties)) {
            var created = admin.createTopics(List.of(new NewTopic(name, Optional.empty(), Optional.empty())));
            System.out.printf("%d partitions, %d replicas, min.insync.replicas=%s%n", created.numPartitions(name).get(),
                    created.replicationFactor(name).get(), created.config(name).get().get("min.insync.replicas").value());
        }
    }

    private static void send(KafkaProducer<byte[], byte[]> producer, String topic, String label, int records, int valueBytes,
                             int distinctKeys) {
        int partitions = producer.partitionsFor(topic).size();
        for (int i = 0; i < records; i++) {
            for (int partition = 0; partition < partitions; partition++) {
                String key = topic + "-" + partition + "-" + i % distinctKeys;
                StringBuilder value = new StringBuilder(label + " " + i + " of " + key);
                while (value.length() < valueBytes) {
                    value.append('.');
                }
                producer.send(new ProducerRecord<>(topic, partition, bytes(key), bytes(value.toString())));
            }
        }
        producer.flush();
    }

    private static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    private void transactions(String topic, int records) {
        try (var producer = producer("writer-of-" + topic)) {
            producer.initTransactions();
            producer.beginTransaction();
            send(producer, topic, "committed", records, 100, records);
            producer.commitTransaction();
            producer.beginTransaction();
            send(producer, topic, "aborted", records, 100, records);
            producer.abortTransaction();
        }
    }

    private KafkaConsumer<byte[], byte[]> consumer(String group) {
        var settings = new Properties();
        settings.putAll(properties);
        settings.putIfAbsent("isolation.level", "read_committed");
        settings.put("auto.offset.reset", "earliest");
        settings.put("enable.auto.commit", "false");
        settings.put("max.poll.records", "50");
        if (group != null) {
            settings.put("group.id", group);
        }
        return new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
    }

    private void consume(String group, String topic, int records) {
        try (var consumer = consumer(group)) {
            consumer.subscribe(List.of(topic));
            for (int seen = 0; seen < records; ) {
                seen += consumer.poll(POLL).count();
            }
            consumer.commitSync(consumer.assignment().stream().collect(Collectors.toMap(
                    partition -> partition, partition -> new OffsetAndMetadata(consumer.position(partition) / 2))));
        }
    }

    private void remaining(String group, String topic) throws Exception {
        try (Admin admin = Admin.create(properties); var consumer = consumer(null)) {
            var committed = admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get();
            consumer.assign(partitionsOf(consumer, List.of(topic)));
            consumer.seekToBeginning(consumer.assignment());
            committed.forEach((partition, offset) -> consumer.seek(partition, offset.offset()));
            print(readToEnd(consumer));
        }
    }

    private void resume(String group, String topic) {
        try (var consumer = consumer(group)) {
            consumer.subscribe(List.of(topic));
            var partitions = partitionsOf(consumer, List.of(topic));
            // Joining takes several polls, whose records must be counted too.
            var digests = new TreeMap<TopicPartition, Digest>(ORDER);
            while (!consumer.assignment().containsAll(partitions)) {
                consumer.poll(POLL).forEach(record -> digest(digests, record));
            }
            readToEnd(consumer, digests);
            consumer.commitSync();
            print(digests);
        }
    }

    private void join(String group, String topic) {
        try (var consumer = consumer(group)) {
            consumer.subscribe(List.of(topic));
            while (consumer.assignment().isEmpty()) {
                consumer.poll(POLL);
            }
        }
    }

    private void contents(List<String> except) throws Exception {
        try (var consumer = consumer(null)) {
            var topics = consumer.listTopics().keySet().stream()
                    .filter(topic -> !topic.startsWith("__") && except.stream().noneMatch(topic::matches)).toList();
            consumer.assign(partitionsOf(consumer, topics));
            consumer.seekToBeginning(consumer.assignment());
            print(readToEnd(consumer));
        }
    }

    private static List<TopicPartition> partitionsOf(KafkaConsumer<byte[], byte[]> consumer, Collection<String> topics) {
        return topics.stream().flatMap(topic -> consumer.partitionsFor(topic).stream())
                .map(info -> new TopicPartition(info.topic(), info.partition())).toList();
    }

    /** The records of one partition, counted and hashed with their offsets and timestamps. */
    private static final class Digest {
        private final MessageDigest sha;
        private long records;
        private long firstOffset = -1;
        private long lastOffset;

        Digest() {
            try {
                sha = MessageDigest.getInstance("SHA-256");
            } catch (java.security.NoSuchAlgorithmException e) {
                throw new IllegalStateException(e);
            }
        }

        void add(ConsumerRecord<byte[], byte[]> record) {
            firstOffset = firstOffset < 0 ? record.offset() : firstOffset;
            lastOffset = record.offset();
            records++;
            sha.update(bytes(record.offset() + " " + record.timestamp() + " "));
            sha.update(record.key());
            sha.update(record.value());
        }

        @Override
        public String toString() {
            String hash = HexFormat.of().formatHex(sha.digest()).substring(0, 16);
            return String.format("%d records, offsets %d to %d, sha %s", records, firstOffset, lastOffset, hash);
        }
    }

    private static void digest(Map<TopicPartition, Digest> digests, ConsumerRecord<byte[], byte[]> record) {
        digests.computeIfAbsent(new TopicPartition(record.topic(), record.partition()), p -> new Digest()).add(record);
    }

    private static TreeMap<TopicPartition, Digest> readToEnd(KafkaConsumer<byte[], byte[]> consumer) {
        var digests = new TreeMap<TopicPartition, Digest>(ORDER);
        readToEnd(consumer, digests);
        return digests;
    }

    private static void readToEnd(KafkaConsumer<byte[], byte[]> consumer, Map<TopicPartition, Digest> digests) {
        Map<TopicPartition, Long> end = consumer.endOffsets(consumer.assignment());
        while (end.entrySet().stream().anyMatch(entry -> consumer.position(entry.getKey()) < entry.getValue())) {
            consumer.poll(POLL).forEach(record -> digest(digests, record));
        }
    }

    private static void print(Map<TopicPartition, Digest> digests) {
        digests.forEach((partition, digest) -> System.out.println(partition + ": " + digest));
    }

    private static Map<String, TopicDescription> describe(Admin admin) throws ExecutionException, InterruptedException {
        var names = admin.listTopics(new ListTopicsOptions().listInternal(true)).names().get();
        return new TreeMap<>(admin.describeTopics(names).allTopicNames().get());
    }

    private void partitions() throws Exception {
        try (Admin admin = Admin.create(properties)) {
            var topics = describe(admin);
            var latest = new HashMap<TopicPartition, OffsetSpec>();
            topics.values().forEach(topic -> topic.partitions().forEach(
                    partition -> latest.put(new TopicPartition(topic.name(), partition.partition()), OffsetSpec.latest())));
            var ends = new TreeMap<>(ORDER);
            ends.putAll(admin.listOffsets(latest).all().get().entrySet().stream().collect(Collectors.toMap(
                    Map.Entry::getKey, e -> e.getValue().leaderEpoch().orElse(-1) + "\t" + e.getValue().offset())));
            ends.forEach((partition, end) -> System.out.println(String.join("\t", partition.topic(),
                    String.valueOf(partition.partition()), topics.get(partition.topic()).topicId().toString(), end.toString())));
        }
    }

    private void await(int brokers, int seconds, String condition, List<String> except) throws Exception {
        long start = System.nanoTime();
        try (Admin admin = Admin.create(properties)) {
            for (String missing = "brokers"; !missing.isEmpty(); Thread.sleep(100)) {
                long millis = (System.nanoTime() - start) / 1_000_000;
                if (millis > seconds * 1000L) {
                    throw new IllegalStateException("timed out after " + seconds + " s waiting for " + condition + ": " + missing);
                }
                missing = missing(admin, brokers, condition, except);
                if (missing.isEmpty()) {
                    System.out.println(millis);
                }
            }
        }
    }

    /** Describes the brokers or partitions that are not ready; returns an empty string if all are. */
    private static String missing(Admin admin, int brokers, String condition, List<String> except) throws Exception {
        try {
            int alive = admin.describeCluster().nodes().get().size();
            if (alive < brokers) {
                return "only " + alive + " brokers";
            }
            return describe(admin).values().stream().flatMap(topic -> topic.partitions().stream()
                    .filter(partition -> !except.contains(topic.name() + "-" + partition.partition()))
                    .filter(partition -> !isReady(partition, condition))
                    .map(partition -> topic.name() + "-" + partition)).collect(Collectors.joining(" "));
        } catch (ExecutionException e) {
            // Brokers start one by one, so a request that fails now may succeed later.
            return e.toString();
        }
    }

    private static boolean isReady(TopicPartitionInfo partition, String condition) {
        return partition.leader() != null && partition.leader().id() >= 0
                && (condition.equals("leaders") || partition.isr().size() == partition.replicas().size());
    }

    private void ping() throws Exception {
        try (Admin admin = Admin.create(properties)) {
            System.out.println(admin.describeCluster().nodes().get().size());
        }
    }
}
