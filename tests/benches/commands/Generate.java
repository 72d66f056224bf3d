import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.File;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.StringJoiner;
import java.util.TreeMap;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.server.DataTree;
import org.apache.zookeeper.server.persistence.FileSnap;
import org.apache.zookeeper.server.persistence.FileTxnLog;
import org.apache.zookeeper.txn.CreateSessionTxn;
import org.apache.zookeeper.txn.TxnHeader;

/**
 * Writes the ZooKeeper data directory of a stopped Kafka cluster with ZooKeeper's own classes.
 *
 * <p>Usage: {@code Generate DIRECTORY PARTITIONS acls|no-acls|broker}. With {@code broker}, it writes the log
 * directory of broker 0 instead. The output depends only on the arguments.
 */
public class Generate {
    static final int BROKERS = 100;
    static final int REPLICAS = 3;
    static final int PARTITIONS_PER_TOPIC = 10;
    static final int TOPICS_PER_USER = 10;
    /** 2024-01-01, in milliseconds since the Unix epoch. */
    static final long CREATED_AT_MS = 1_704_067_200_000L;

    /** The znodes that a broker creates when it starts, parents first. */
    static final String[] DIRECTORIES = {
        "/admin", "/admin/delete_topics", "/brokers", "/brokers/ids", "/brokers/seqid", "/brokers/topics",
        "/cluster", "/config", "/config/brokers", "/config/changes", "/config/clients", "/config/ips",
        "/config/topics", "/config/users", "/consumers", "/isr_change_notification",
        "/log_dir_event_notification",
    };

    final DataTree tree = new DataTree();
    final Random random = new Random(1);
    final String clusterId = uuid();
    /** The topic id of each replica on broker 0, by directory name. */
    final Map<String, String> firstBroker = new TreeMap<>();
    long zxid;

    public static void main(String[] args) throws Exception {
        Generate generate = new Generate();
        generate.cluster(Integer.parseInt(args[1]) / PARTITIONS_PER_TOPIC, args[2].equals("acls"));
        if (args[2].equals("broker")) {
            generate.writeLogDirectory(Path.of(args[0]));
        } else {
            generate.writeDataDirectory(new File(args[0], "version-2"));
        }
    }

    void cluster(int topics, boolean acls) throws Exception {
        for (String path : DIRECTORIES) create(path, null);
        create("/cluster/id", "{'version':'1','id':'" + clusterId + "'}");
        create("/controller_epoch", "1");
        create("/latest_producer_id_block", "{'version':1,'broker':0,'block_start':'0','block_end':'999'}");
        if (acls) {
            create("/kafka-acl", null);
            create("/kafka-acl/Topic", null);
        }
        for (int index = 0; index < topics; index++) {
            String topic = "topic-" + index;
            String user = "user-" + index / TOPICS_PER_USER;
            boolean tenth = index % TOPICS_PER_USER == 0;
            topic(topic);
            config("topics/" + topic, tenth ? "'retention.ms':'86400000','min.insync.replicas':'2'" : "");
            if (tenth) config("users/" + user, "'SCRAM-SHA-256':'" + scram() + "','producer_byte_rate':'1048576'");
            if (acls) {
                create("/kafka-acl/Topic/" + topic, "{'version':1,'acls':[{'principal':'User:" + user
                    + "','permissionType':'Allow','operation':'Read','host':'*'}]}");
            }
        }
    }

    /** Like Kafka, assigns leaders round-robin from a random broker, and followers at a random distance. */
    void topic(String name) throws Exception {
        int start = random.nextInt(BROKERS);
        int shift = random.nextInt(BROKERS);
        List<List<Integer>> assignment = new ArrayList<>();
        StringJoiner partitions = new StringJoiner(",");
        for (int partition = 0; partition < PARTITIONS_PER_TOPIC; partition++) {
            int leader = (start + partition) % BROKERS;
            List<Integer> replicas = new ArrayList<>(List.of(leader));
            while (replicas.size() < REPLICAS) {
                replicas.add((leader + 1 + (shift + replicas.size()) % (BROKERS - 1)) % BROKERS);
            }
            assignment.add(replicas);
            partitions.add("'" + partition + "':" + json(replicas));
        }
        String path = "/brokers/topics/" + name;
        String id = uuid();
        create(path, "{'partitions':{" + partitions + "},'topic_id':'" + id
            + "','adding_replicas':{},'removing_replicas':{},'version':3}");
        create(path + "/partitions", null);
        for (int partition = 0; partition < PARTITIONS_PER_TOPIC; partition++) {
            List<Integer> replicas = assignment.get(partition);
            if (replicas.contains(0)) firstBroker.put(name + "-" + partition, id);
            create(path + "/partitions/" + partition, null);
            create(path + "/partitions/" + partition + "/state", "{'controller_epoch':1,'leader':" + replicas.get(0)
                + ",'version':1,'leader_epoch':0,'isr':" + json(replicas) + "}");
        }
    }

    void config(String entity, String entries) throws Exception {
        create("/config/" + entity, "{'version':1,'config':{" + entries + "}}");
    }

    static String json(List<Integer> brokers) {
        return brokers.toString().replace(" ", "");
    }

    String scram() {
        return "salt=" + base64(25) + ",stored_key=" + base64(32) + ",server_key=" + base64(32) + ",iterations=4096";
    }

    String base64(int length) {
        byte[] bytes = new byte[length];
        random.nextBytes(bytes);
        return Base64.getEncoder().encodeToString(bytes);
    }

    /** Like Kafka, never returns an id that starts with a dash. */
    String uuid() {
        byte[] bytes = ByteBuffer.allocate(16).putLong(random.nextLong()).putLong(random.nextLong()).array();
        String id = Base64.getUrlEncoder().withoutPadding().encodeToString(bytes);
        return id.startsWith("-") ? uuid() : id;
    }

    /** Single quotes in {@code json} stand for double quotes. */
    void create(String path, String json) throws Exception {
        byte[] data = json == null ? null : json.replace('\'', '"').getBytes(UTF_8);
        tree.createNode(path, data, ZooDefs.Ids.OPEN_ACL_UNSAFE, 0, -1, ++zxid, CREATED_AT_MS);
    }

    /** Writes the snapshot, and a log that continues it with one session that does nothing. */
    void writeDataDirectory(File directory) throws Exception {
        Files.createDirectories(directory.toPath());
        File snapshot = new File(directory, "snapshot." + Long.toHexString(zxid));
        new FileSnap(directory).serialize(tree, new HashMap<>(), snapshot, true);
        // By default, a log file is padded to 64 MiB.
        FileTxnLog.setPreallocSize(4096);
        try (FileTxnLog log = new FileTxnLog(directory)) {
            log.append(header(ZooDefs.OpCode.createSession), new CreateSessionTxn(18_000));
            log.append(header(ZooDefs.OpCode.closeSession), null);
            log.commit();
        }
    }

    /** Writes the files that Kafka 3.9 leaves after a clean shutdown, with empty replicas. */
    void writeLogDirectory(Path directory) throws Exception {
        StringBuilder offsets = new StringBuilder("0\n" + firstBroker.size() + "\n");
        for (Map.Entry<String, String> entry : firstBroker.entrySet()) {
            Path replica = Files.createDirectories(directory.resolve(entry.getKey()));
            Files.writeString(replica.resolve("partition.metadata"), "version: 0\ntopic_id: " + entry.getValue());
            Files.writeString(replica.resolve("leader-epoch-checkpoint"), "0\n1\n0 0\n");
            for (String suffix : List.of(".log", ".index", ".timeindex")) {
                Files.createFile(replica.resolve("0".repeat(20) + suffix));
            }
            offsets.append(entry.getKey().replaceFirst("-(\\d+)$", " $1 0\n"));
        }
        Files.writeString(directory.resolve("recovery-point-offset-checkpoint"), offsets);
        Files.writeString(directory.resolve("replication-offset-checkpoint"), offsets);
        Files.writeString(directory.resolve(".kafka_cleanshutdown"), "{\"version\":0,\"brokerEpoch\":-1}");
        Files.writeString(directory.resolve("meta.properties"), "version=0\nbroker.id=0\ncluster.id=" + clusterId + "\n");
    }

    TxnHeader header(int type) {
        return new TxnHeader(1, 0, ++zxid, CREATED_AT_MS, type);
    }
}
