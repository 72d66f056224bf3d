import java.io.FileReader;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.regex.Pattern;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.consumer.SubscriptionPattern;
import org.apache.kafka.common.GroupState;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;

/**
 * Consumes the topic "events" in one group of each kind: {@code Groups CLIENT_PROPERTIES first|classic|again}.
 *
 * Prints {@code GROUP VALUE} for each record. Only "first" starts at the earliest offset, so that a lost offset skips records.
 * With "classic", all groups use that protocol, and there is no share group. Requires the clients of Kafka 4.2 or later.
 */
public class Groups {
    private static final String TOPIC = "events";
    private static final Set<String> GROUPS = Set.of("plain", "dynamic", "static", "pattern", "streams");
    private static final Duration POLL = Duration.ofMillis(500);
    private static final StringDeserializer TEXT = new StringDeserializer();
    private static final Properties COMMON = new Properties();

    public static void main(String[] arguments) throws Exception {
        try (var file = new FileReader(arguments[0])) {
            COMMON.load(file);
        }
        boolean isFirst = arguments[1].equals("first"), isClassic = arguments[1].equals("classic");
        String reset = isFirst ? "earliest" : "latest", protocol = isClassic ? "classic" : "consumer";
        try (Admin admin = Admin.create(COMMON)) {
            awaitEmptyGroups(admin);
            if (!isClassic) {
                share(admin, isFirst);
            }
        }
        consume("plain", "classic", reset);
        for (String group : List.of("dynamic", "static", "pattern")) {
            consume(group, protocol, reset);
        }
        stream(isClassic ? "classic" : "streams", reset);
    }

    /** Waits for the sessions of the previous run, because a streams group cannot replace a classic group that has members. */
    private static void awaitEmptyGroups(Admin admin) throws Exception {
        while (admin.listGroups().all().get().stream()
                .anyMatch(group -> GROUPS.contains(group.groupId()) && group.groupState().orElseThrow() != GroupState.EMPTY)) {
            Thread.sleep(500);
        }
    }

    private static Properties settings(Map<String, String> more) {
        var settings = new Properties();
        settings.putAll(COMMON);
        settings.putAll(more);
        return settings;
    }

    private static void consume(String group, String protocol, String reset) {
        var settings = settings(Map.of(
                "group.id", group, "group.protocol", protocol, "auto.offset.reset", reset, "auto.commit.interval.ms", "500"));
        if (protocol.equals("classic")) {
            settings.put("session.timeout.ms", "15000");
        }
        if (group.equals("static")) {
            settings.put("group.instance.id", "instance");
        }
        var consumer = new KafkaConsumer<>(settings, TEXT, TEXT);
        if (!group.equals("pattern")) {
            consumer.subscribe(List.of(TOPIC));
        } else if (protocol.equals("classic")) {
            consumer.subscribe(Pattern.compile("event."));
        } else {
            consumer.subscribe(new SubscriptionPattern("event."));
        }
        repeat(() -> print(group, consumer.poll(POLL)));
    }

    /** The first run initializes the topic at a later group epoch, which would fence the group that is created again. */
    private static void share(Admin admin, boolean isFirst) throws Exception {
        var earliest = new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, "queue"), List.of(earliest))).all().get();
        for (String topic : isFirst ? List.of("audit", "audit", "audit", TOPIC) : List.of(TOPIC)) {
            var consumer = new KafkaShareConsumer<>(settings(Map.of("group.id", "queue")), TEXT, TEXT);
            consumer.subscribe(List.of(topic));
            repeat(() -> print("queue", consumer.poll(POLL)));
            Thread.sleep(1000);
        }
    }

    private static void stream(String protocol, String reset) {
        var settings = settings(Map.of("application.id", "streams", "group.protocol", protocol, "auto.offset.reset", reset,
                "commit.interval.ms", "500", "state.dir", "streams-state"));
        if (protocol.equals("classic")) {
            settings.put("session.timeout.ms", "15000");
        }
        var builder = new StreamsBuilder();
        builder.stream(TOPIC, Consumed.with(Serdes.String(), Serdes.String())).foreach((key, value) -> System.out.println("streams " + value));
        new KafkaStreams(builder.build(), settings).start();
    }

    private static void print(String group, Iterable<ConsumerRecord<String, String>> records) {
        records.forEach(record -> System.out.println(group + " " + record.value()));
    }

    /** Polls in a new thread, which ends at the first exception. */
    private static void repeat(Runnable poll) {
        new Thread(() -> {
            while (true) {
                poll.run();
            }
        }).start();
    }
}
