import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.TreeSet;
import kafka.server.BrokerFeatures;
import kafka.server.metadata.ZkMetadataCache;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.requests.UpdateMetadataRequest;
import org.apache.kafka.server.common.MetadataVersion;
import scala.jdk.javaapi.CollectionConverters;

/**
 * Replays UpdateMetadata requests into the metadata cache of a broker in migration mode: {@code CachedMetadata FILE}.
 *
 * Each line of the file is a command: {@code start} creates an empty cache, {@code request HEX} applies an UpdateMetadata
 * request with its header, and {@code show} prints the cache.
 */
public class CachedMetadata {
    private static final int PARTITIONS_MAX = 10;

    public static void main(String[] arguments) throws Exception {
        ZkMetadataCache cache = null;
        for (String line : Files.readAllLines(Path.of(arguments[0]))) {
            String[] fields = line.split(" ");
            switch (fields[0]) {
                case "start" -> cache = new ZkMetadataCache(1, MetadataVersion.IBP_3_9_IV0, BrokerFeatures.createEmpty(), true);
                case "request" -> {
                    var buffer = ByteBuffer.wrap(HexFormat.of().parseHex(fields[1]));
                    RequestHeader header = RequestHeader.parse(buffer);
                    cache.updateMetadata(header.correlationId(), UpdateMetadataRequest.parse(buffer, header.apiVersion()));
                }
                case "show" -> show(cache);
                default -> throw new IllegalArgumentException(line);
            }
        }
    }

    private static void show(ZkMetadataCache cache) {
        var live = CollectionConverters.asJava(cache.getAliveBrokers()).iterator();
        var ids = new TreeSet<Integer>();
        while (live.hasNext()) ids.add(live.next().id);
        System.out.println("live " + ids);
        System.out.println("ids " + new TreeSet<>(cache.topicNamesToIds().keySet()));
        for (String topic : new TreeSet<>(CollectionConverters.asJava(cache.getAllTopics()))) {
            System.out.println(topic + " " + cache.getTopicId(topic));
            for (int partition = 0; partition < PARTITIONS_MAX; partition++) {
                var found = cache.getPartitionInfo(topic, partition);
                if (found.isEmpty()) continue;
                var state = found.get();
                System.out.println(partition + " led by " + state.leader() + " in " + state.leaderEpoch() + ", in sync "
                        + state.isr() + " of " + state.replicas() + " without " + state.offlineReplicas());
            }
        }
    }
}
