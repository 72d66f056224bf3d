import java.io.FileReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Runs an idempotent producer, a transactional producer, a consumer group and an admin client:
 * {@code Traffic CLIENT_PROPERTIES TOPIC NAME STOP_FILE}. Each run on a cluster needs its own NAME.
 *
 * Prints {@code ok send after N ms}, {@code ok transaction} or {@code ok change} for each acknowledgement. Once STOP_FILE exists, it
 * checks that nothing acknowledged is lost, and that no record is duplicated or visible after an abort.
 *
 * Exits with 1 as soon as a send, a transaction, a poll or a check fails. Admin requests may fail, as they do whenever
 * too few brokers are live for a new topic.
 *
 * The system property {@code writers} selects some of {@code send,transaction,change}, and {@code slowdown} multiplies
 * their pauses.
 */
public class Traffic {
    private static final Duration POLL = Duration.ofMillis(500);
    private static final Duration READ_TIMEOUT = Duration.ofMinutes(2);
    private static final List<String> WRITERS = List.of(System.getProperty("writers", "send,transaction,change").split(","));
    private static final long SLOWDOWN = Long.getLong("slowdown", 1);
    private static final long SEND_PAUSE_MILLIS = 200 * SLOWDOWN;
    private static final long TRANSACTION_PAUSE_MILLIS = 500 * SLOWDOWN;
    private static final long CHANGE_PAUSE_MILLIS = 3000 * SLOWDOWN;

    private interface Work {
        void run() throws Exception;
    }

    private final Properties properties = new Properties();
    private final String topic;
    private final String name;
    private final Path stopFile;

    /** The values that were acknowledged or committed. The key of each record is the name of the run. */
    private final Set<String> written = ConcurrentHashMap.newKeySet();
    private final Acknowledged changes = new Acknowledged();
    /** The group offset in the last committed transaction. */
    private volatile long committedOffset;

    private Traffic(String[] arguments) throws Exception {
        try (var file = new FileReader(arguments[0])) {
            properties.load(file);
        }
        topic = arguments[1];
        name = arguments[2];
        stopFile = Path.of(arguments[3]);
    }

    public static void main(String[] arguments) throws Exception {
        ProcessHandle.current().parent().ifPresent(test -> test.onExit().thenRun(() -> Runtime.getRuntime().halt(1)));
        Traffic traffic = new Traffic(arguments);
        start(traffic::runAndCheck).join();
    }

    /** Runs {@code work} in a thread. A failure ends the process. */
    private static Thread start(Work work) {
        Thread thread = new Thread(() -> {
            try {
                work.run();
            } catch (Throwable failure) {
                failure.printStackTrace();
                System.out.println("failed: " + failure);
                Runtime.getRuntime().halt(1);
            }
        });
        thread.start();
        return thread;
    }

    private static void require(boolean condition, String problem) {
        if (!condition) {
            throw new IllegalStateException(problem);
        }
    }

    private void runAndCheck() {
        Map<String, Work> work = Map.of("send", this::produce, "transaction", this::transact, "change", this::administer);
        List<Thread> writers = WRITERS.stream().map(work::get).map(Traffic::start).toList();
        try (var consumer = consumer(name + "-readers", true)) {
            consumer.subscribe(List.of(topic));
            Set<String> received = new TreeSet<>();
            while (writers.stream().anyMatch(Thread::isAlive)) {
                poll(consumer, received);
            }
            readAll(consumer, received, "the concurrent consumer");
        }
        try (var consumer = consumer(name, false)) {
            consumer.assign(consumer.partitionsFor(topic).stream().map(info -> new TopicPartition(topic, info.partition())).toList());
            consumer.seekToBeginning(consumer.assignment());
            List<String> stored = new ArrayList<>();
            readAll(consumer, stored, "the final read");
            require(stored.size() == written.size(), (stored.size() - written.size()) + " records are duplicates");
            if (!WRITERS.contains("transaction")) {
                return;
            }
            TopicPartition first = new TopicPartition(topic, 0);
            OffsetAndMetadata offset = consumer.committed(Set.of(first)).get(first);
            require(offset != null && offset.offset() == committedOffset, "offset " + committedOffset + " became " + offset);
        }
    }

    private Properties settings(Map<String, String> additional) {
        Properties settings = new Properties();
        settings.putAll(properties);
        settings.putAll(additional);
        return settings;
    }

    private KafkaProducer<String, String> producer(Map<String, String> additional) {
        return new KafkaProducer<>(settings(additional), new StringSerializer(), new StringSerializer());
    }

    private KafkaConsumer<String, String> consumer(String group, boolean commits) {
        Properties settings = settings(Map.of("group.id", group, "enable.auto.commit", String.valueOf(commits),
                "isolation.level", "read_committed", "auto.offset.reset", "earliest"));
        return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    }

    private void poll(KafkaConsumer<String, String> consumer, Collection<String> values) {
        for (ConsumerRecord<String, String> received : consumer.poll(POLL)) {
            if (name.equals(received.key())) {
                require(!received.value().startsWith("aborted"), "the consumer received " + received);
                values.add(received.value());
            }
        }
    }

    /** Polls until {@code values} has everything that was written. A hanging transaction prevents that. */
    private void readAll(KafkaConsumer<String, String> consumer, Collection<String> values, String reader) {
        long start = System.nanoTime();
        TreeSet<String> missing = new TreeSet<>(written);
        while (!missing.isEmpty()) {
            require(System.nanoTime() - start < READ_TIMEOUT.toNanos(),
                    reader + " missed " + missing.size() + " records, such as " + missing.first());
            poll(consumer, values);
            values.forEach(missing::remove);
        }
    }

    /** Sends a record to each partition, and returns the values once they are acknowledged. */
    private List<String> send(KafkaProducer<String, String> producer, String label) throws Exception {
        List<String> values = new ArrayList<>();
        List<Future<?>> responses = new ArrayList<>();
        for (var info : producer.partitionsFor(topic)) {
            String value = label + " in partition " + info.partition();
            values.add(value);
            responses.add(producer.send(new ProducerRecord<String, String>(topic, info.partition(), name, value)));
        }
        for (Future<?> response : responses) {
            response.get();
        }
        return values;
    }

    private void produce() throws Exception {
        try (var producer = producer(Map.of("acks", "all", "enable.idempotence", "true"))) {
            for (int round = 1; !Files.exists(stopFile); round++) {
                long start = System.nanoTime();
                written.addAll(send(producer, "plain " + round));
                System.out.println("ok send after " + Duration.ofNanos(System.nanoTime() - start).toMillis() + " ms");
                Thread.sleep(SEND_PAUSE_MILLIS);
            }
        }
    }

    /** Runs transactions with records and a group offset, and aborts every third one. */
    private void transact() throws Exception {
        try (var producer = producer(Map.of("transactional.id", name, "transaction.timeout.ms", "300000", "max.block.ms", "120000"))) {
            producer.initTransactions();
            for (int round = 1; !Files.exists(stopFile); round++) {
                boolean aborts = round % 3 == 0;
                producer.beginTransaction();
                List<String> values = send(producer, (aborts ? "aborted " : "committed ") + round);
                producer.sendOffsetsToTransaction(Map.of(new TopicPartition(topic, 0), new OffsetAndMetadata(round)),
                        new ConsumerGroupMetadata(name));
                // Pausing here leaves a transaction open at most stops of a broker.
                Thread.sleep(TRANSACTION_PAUSE_MILLIS);
                if (aborts) {
                    producer.abortTransaction();
                } else {
                    producer.commitTransaction();
                    written.addAll(values);
                    committedOffset = round;
                    System.out.println("ok transaction");
                }
            }
        }
    }

    /** Uses new names in each round, so that a request which takes effect after its timeout overwrites nothing. */
    private void administer() throws Exception {
        try (Admin admin = Admin.create(settings(Map.of("request.timeout.ms", "10000", "default.api.timeout.ms", "20000")))) {
            for (int round = 1; !Files.exists(stopFile); round++) {
                String created = name + "-" + round;
                var pattern = new ResourcePattern(ResourceType.TOPIC, created, PatternType.LITERAL);
                var acl = new AclBinding(pattern, new AccessControlEntry("User:" + name, "*", AclOperation.READ, AclPermissionType.ALLOW));
                change("acl " + acl, Acknowledged.PRESENT, admin.createAcls(List.of(acl)).all());
                var newTopic = new NewTopic(created, Optional.of(1), Optional.<Short>empty());
                if (!change("topic " + created, Acknowledged.PRESENT, admin.createTopics(List.of(newTopic)).all())) {
                    continue;
                }
                if (round % 2 == 0) {
                    change("topic " + created, null, admin.deleteTopics(List.of(created)).all());
                } else {
                    var resource = new ConfigResource(ConfigResource.Type.TOPIC, created);
                    var entry = new ConfigEntry("retention.ms", "604800000");
                    var operation = new AlterConfigOp(entry, AlterConfigOp.OpType.SET);
                    change(changes.config(resource, entry.name()), entry.value(),
                            admin.incrementalAlterConfigs(Map.of(resource, List.of(operation))).all());
                }
            }
            List<String> mismatches = changes.mismatches(admin);
            require(mismatches.isEmpty(), String.join("; ", mismatches));
        }
    }

    /** Records the outcome of a request that sets an entity's value, and returns true if it was acknowledged. */
    private boolean change(String entity, String value, Future<Void> response) throws InterruptedException {
        Thread.sleep(CHANGE_PAUSE_MILLIS);
        try {
            response.get();
            changes.expect(entity, value);
            System.out.println("ok change");
            return true;
        } catch (ExecutionException failure) {
            changes.markUnknown(entity);
            System.out.println("uncertain " + entity + ": " + failure.getMessage());
            return false;
        }
    }
}
