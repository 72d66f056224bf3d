import java.io.FileReader;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.connect.cli.ConnectDistributed;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;

/**
 * Runs Kafka Connect and Kafka Streams with exactly-once semantics: {@code Frameworks CLIENT_PROPERTIES STOP_FILE PORT}.
 *
 * <pre>
 * lines.txt -Connect-&gt; lines -Streams-&gt; counts, and through a foreign-key join, joined
 * </pre>
 *
 * The file grows until STOP_FILE exists. Exits with 0 once every line is counted and joined, and with 1 at the first
 * line or count that is out of sequence, or when an application fails.
 */
public class Frameworks {
    private static final String FILE = "lines.txt";
    private static final Map<String, String> CLIENT = new HashMap<>();

    public static void main(String[] arguments) {
        ProcessHandle.current().parent().ifPresent(test -> test.onExit().thenRun(() -> Runtime.getRuntime().halt(1)));
        try (var settings = new FileReader(arguments[0]); var file = new PrintStream(FILE)) {
            var properties = new Properties();
            properties.load(settings);
            properties.forEach((key, value) -> CLIENT.put((String) key, (String) value));
            try (var admin = Admin.create(properties)) {
                var names = Stream.of("lines", "counts", "joined");
                admin.createTopics(names.map(name -> new NewTopic(name, Optional.of(1), Optional.empty())).toList()).all().get();
            }
            startConnect(arguments[2]);
            startStreams();
            writeAndCheck(file, Path.of(arguments[1]));
            Runtime.getRuntime().halt(0);
        } catch (Exception error) {
            failOn(error);
        }
    }

    private static void failOn(Throwable error) {
        if (error != null) {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        }
    }

    private static void startConnect(String port) {
        var worker = new HashMap<>(CLIENT);
        for (String prefix : List.of("admin.", "consumer.", "producer.")) {
            CLIENT.forEach((key, value) -> worker.put(prefix + key, value));
        }
        for (String store : List.of("config", "offset", "status")) {
            worker.put(store + ".storage.topic", "connect-" + store);
        }
        worker.putAll(Map.of(
                "group.id", "connect",
                "listeners", "http://127.0.0.1:" + port,
                "plugin.discovery", "service_load",
                "exactly.once.source.support", "enabled",
                "offset.storage.partitions", "1",
                "key.converter", "org.apache.kafka.connect.storage.StringConverter",
                "value.converter", "org.apache.kafka.connect.storage.StringConverter"));
        var connector = Map.of("name", "lines", "connector.class", "FileStreamSource", "file", FILE, "topic", "lines");
        new ConnectDistributed().startConnect(worker).herder().putConnectorConfig("lines", connector, false, (error, created) -> failOn(error));
    }

    private static void startStreams() {
        var builder = new StreamsBuilder();
        var lines = builder.<String, String>stream("lines");
        lines.groupBy((key, line) -> "all").count().toStream().mapValues(count -> count.toString()).to("counts");
        var table = lines.selectKey((key, line) -> line).toTable();
        var others = lines.selectKey((key, line) -> "other-" + line).toTable();
        table.join(others, line -> "other-" + line, (line, other) -> line).toStream().to("joined");
        var settings = new HashMap<>(CLIENT);
        settings.putAll(Map.of(
                "application.id", "streams",
                "processing.guarantee", "exactly_once_v2",
                "state.dir", "streams",
                "commit.interval.ms", "1000",
                "repartition.purge.interval.ms", "5000",
                "statestore.cache.max.bytes", "0",
                "default.key.serde", Serdes.StringSerde.class.getName(),
                "default.value.serde", Serdes.StringSerde.class.getName()));
        var streams = new KafkaStreams(builder.build(), new StreamsConfig(settings));
        streams.setStateListener((now, before) -> failOn(now == KafkaStreams.State.ERROR ? new Error("Streams has failed") : null));
        streams.start();
    }

    private static void writeAndCheck(PrintStream file, Path stopFile) throws InterruptedException {
        var settings = new HashMap<String, Object>(CLIENT);
        settings.putAll(Map.of("group.id", "results", "isolation.level", "read_committed", "auto.offset.reset", "earliest"));
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.assign(Stream.of("lines", "counts", "joined").map(name -> new TopicPartition(name, 0)).toList());
        var joined = new HashSet<String>();
        var last = new HashMap<>(Map.of("lines", 0, "counts", 0));
        int written = 0;
        while (!Files.exists(stopFile) || !last.equals(Map.of("lines", written, "counts", written)) || joined.size() != written) {
            if (!Files.exists(stopFile)) {
                file.println(++written);
            }
            Thread.sleep(100);
            for (var record : consumer.poll(Duration.ofMillis(100))) {
                if (record.topic().equals("joined")) {
                    joined.addAll(Stream.ofNullable(record.value()).toList());
                } else if (last.merge(record.topic(), 1, Integer::sum) != Integer.parseInt(record.value())) {
                    throw new IllegalStateException("expected " + last + ", but received " + record);
                } else if (record.topic().equals("counts")) {
                    System.out.println("counted " + record.value());
                }
            }
        }
    }
}
