import java.io.FileReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewPartitionReassignment;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.SaslAuthenticationException;
import org.apache.kafka.common.quota.ClientQuotaFilter;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Changes and describes a cluster with Kafka's Java clients: {@code Workload CLIENT_PROPERTIES COMMAND …}.
 *
 * Descriptions are sorted, and are the same in ZooKeeper mode and in KRaft mode.
 */
public class Workload {
    public static void main(String[] arguments) throws Exception {
        var properties = new Properties();
        try (var file = new FileReader(arguments[0])) {
            properties.load(file);
        }
        List<String> words = List.of(arguments).subList(2, arguments.length);
        try (Admin admin = Admin.create(properties)) {
            switch (arguments[1]) {
                // delete TOPIC …
                case "delete" -> admin.deleteTopics(words).all().get();
                // reassign TOPIC BROKER …: starts to move partition 0, also to a broker that is down
                case "reassign" -> reassign(admin, words.get(0), words.subList(1, words.size()));
                // move TOPIC BROKER …: moves partition 0, and waits until that is complete
                case "move" -> move(admin, words.get(0), words.subList(1, words.size()));
                // elect TOPIC: elects the preferred leader of partition 0
                case "elect" -> admin.electLeaders(ElectionType.PREFERRED, Set.of(first(words.get(0)))).all().get();
                // token: creates a delegation token, and prints its id and HMAC
                case "token" -> token(admin);
                // abandon TOPIC GROUP: commits a transaction and leaves another open; each has a record and an offset
                case "abandon" -> abandon(properties, words.get(0), words.get(1));
                // commit-later TOPIC DIR: sends ten records, creates DIR/open, commits once that is removed, and creates DIR/committed
                case "commit-later" -> commitLater(properties, words.get(0), Path.of(words.get(1)));
                // abort TOPIC: aborts a transaction with one record
                case "abort" -> abort(properties, words.get(0));
                // conflict GROUP: writes a consumer group's tombstone for a classic group, in the only partition of the offsets
                case "conflict" -> conflict(properties, words.get(0));
                // await-brokers COUNT: waits until exactly COUNT brokers are live
                case "await-brokers" -> awaitBrokers(admin, Integer.parseInt(words.get(0)));
                // authenticate: prints "accepted" or "rejected"
                case "authenticate" -> authenticate(admin);
                // topics: each topic's partition count and dynamic configs
                case "topics" -> topics(admin);
                // replicas TOPIC: the replicas of partition 0
                case "replicas" -> print(admin.describeTopics(words).allTopicNames().get().get(words.get(0))
                        .partitions().get(0).replicas().stream().map(node -> node.id()));
                // offsets GROUP …: the committed offsets
                case "offsets" -> offsets(admin, words);
                case "acls" -> print(admin.describeAcls(AclBindingFilter.ANY).values().get().stream());
                case "quotas" -> print(admin.describeClientQuotas(ClientQuotaFilter.all()).entities().get().entrySet().stream());
                default -> throw new IllegalArgumentException("unknown command: " + arguments[1]);
            }
        }
    }

    private static TopicPartition first(String topic) {
        return new TopicPartition(topic, 0);
    }

    private static void print(Stream<?> lines) {
        lines.map(Object::toString).sorted().forEach(System.out::println);
    }

    private static void reassign(Admin admin, String topic, List<String> brokers) throws Exception {
        var target = new NewPartitionReassignment(brokers.stream().map(Integer::valueOf).toList());
        admin.alterPartitionReassignments(Map.of(first(topic), Optional.of(target))).all().get();
    }

    private static void move(Admin admin, String topic, List<String> brokers) throws Exception {
        reassign(admin, topic, brokers);
        for (int attempt = 0; !admin.listPartitionReassignments().reassignments().get().isEmpty(); attempt++) {
            if (attempt == 600) {
                throw new IllegalStateException("timed out moving " + topic + " to " + brokers);
            }
            Thread.sleep(200);
        }
    }

    private static void token(Admin admin) throws Exception {
        var token = admin.createDelegationToken().delegationToken().get();
        System.out.println(token.tokenInfo().tokenId() + " " + token.hmacAsBase64String());
    }

    /** Uses the transactional id of {@code Witness transactions}, which therefore aborts an open transaction. */
    private static KafkaProducer<String, String> transactionalProducer(Properties properties, String topic) {
        properties.put("transactional.id", "writer-of-" + topic);
        properties.put("transaction.timeout.ms", "3600000");
        var producer = new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer());
        producer.initTransactions();
        return producer;
    }

    private static void commitLater(Properties properties, String topic, Path dir) throws Exception {
        try (var producer = transactionalProducer(properties, topic)) {
            producer.beginTransaction();
            for (int count = 0; count < 10; count++) {
                producer.send(new ProducerRecord<>(topic, "key", "committed")).get();
            }
            Path open = Files.createFile(dir.resolve("open"));
            while (Files.exists(open)) {
                Thread.sleep(100);
            }
            producer.commitTransaction();
            Files.writeString(dir.resolve("committed"), "");
        }
    }

    private static void abort(Properties properties, String topic) throws Exception {
        try (var producer = transactionalProducer(properties, topic)) {
            producer.beginTransaction();
            producer.send(new ProducerRecord<>(topic, "key", "aborted")).get();
            producer.abortTransaction();
        }
    }

    @SuppressWarnings("removal")
    private static void abandon(Properties properties, String topic, String group) throws Exception {
        var producer = transactionalProducer(properties, topic);
        for (int offset = 1; offset <= 2; offset++) {
            producer.beginTransaction();
            producer.send(new ProducerRecord<>(topic, 0, "key", "transaction " + offset)).get();
            producer.sendOffsetsToTransaction(Map.of(first(topic), new OffsetAndMetadata(offset)), new ConsumerGroupMetadata(group));
            if (offset == 1) {
                producer.commitTransaction();
            }
        }
        // A graceful close would abort the transaction.
        producer.close(Duration.ZERO);
    }

    private static void conflict(Properties properties, String group) throws Exception {
        // Brokers let only this client id write to an internal topic.
        properties.put("client.id", "__admin_client");
        try (var producer = new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>("__consumer_offsets", 0, "\0\3\0" + (char) group.length() + group, null)).get();
        }
    }

    private static void awaitBrokers(Admin admin, int count) throws Exception {
        for (int attempt = 0; admin.describeCluster().nodes().get().size() != count; attempt++) {
            if (attempt == 600) {
                throw new IllegalStateException("timed out waiting for " + count + " brokers");
            }
            Thread.sleep(200);
        }
    }

    private static void authenticate(Admin admin) throws Exception {
        try {
            admin.describeCluster().nodes().get();
            System.out.println("accepted");
        } catch (ExecutionException e) {
            if (!(e.getCause() instanceof SaslAuthenticationException)) {
                throw e;
            }
            System.out.println("rejected");
        }
    }

    private static void topics(Admin admin) throws Exception {
        var topics = admin.describeTopics(admin.listTopics().names().get()).allTopicNames().get();
        var resources = topics.keySet().stream().map(name -> new ConfigResource(ConfigResource.Type.TOPIC, name)).toList();
        var configs = new HashMap<String, List<String>>();
        admin.describeConfigs(resources).all().get().forEach((resource, config) -> configs.put(resource.name(),
                config.entries().stream().filter(entry -> entry.source() == ConfigEntry.ConfigSource.DYNAMIC_TOPIC_CONFIG)
                        .map(entry -> entry.name() + "=" + entry.value()).sorted().toList()));
        print(topics.values().stream().map(topic -> topic.name() + " " + topic.partitions().size() + " " + configs.get(topic.name())));
    }

    private static void offsets(Admin admin, List<String> groups) throws Exception {
        for (String group : groups) {
            print(admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get().entrySet().stream()
                    .map(entry -> group + " " + entry.getKey() + " " + entry.getValue().offset()));
        }
    }
}
