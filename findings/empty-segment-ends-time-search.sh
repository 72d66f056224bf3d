#!/usr/bin/env bash
# Apache Kafka 4.3.1: in a compacted topic, `offsetsForTimes` finds nothing although a record has that timestamp.
#
# The cleaner can leave an empty segment. For a segment without timestamps, the broker takes the file's modification time as the
# largest one. A search reads only the first segment whose largest timestamp is high enough, so the empty one hides all later records
# that were created before its last write. A producer with a backlog writes such records.
#
# Control: the same records in a topic that is not compacted.
#
# Output seen:
#   compacted: the record is at offset 2, and the search for its timestamp returns null
#   control: the record is at offset 2, and the search for its timestamp returns 2
#
# Kafka's `Reconfiguration failed` line on stderr comes from Log4j and is unrelated.
#
# Exits 0 while Kafka behaves as described. Needs JDK 17 or later and Maven.
set -euo pipefail

fail() { echo "FAILED: $*" >&2; exit 1; }
for tool in java javac mvn; do
  command -v "$tool" >/dev/null || fail "$tool is missing: apt-get install openjdk-17-jdk-headless maven"
done

work=$(mktemp -d)
cleanup() {
  for pid in $(jobs -pr); do kill -KILL "$pid" || true; done
  wait 2>/dev/null
  rm -rf "$work"
}
trap cleanup EXIT
cd "$work"

cat >pom.xml <<'XML'
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>local</groupId><artifactId>finding</artifactId><version>1</version>
  <dependencies>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-reload4j</artifactId><version>1.7.36</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>4.3.1</version></dependency>
  </dependencies>
</project>
XML
mvn -q -B dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory=libs >&2

cat >log4j.properties <<'PROPERTIES'
log4j.rootLogger=${level}, stderr
log4j.appender.stderr=org.apache.log4j.ConsoleAppender
log4j.appender.stderr.Target=System.err
log4j.appender.stderr.layout=org.apache.log4j.PatternLayout
log4j.appender.stderr.layout.ConversionPattern=%p %m%n
PROPERTIES
jvm=(java -Xmx256m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Dlog4j.configuration=file:log4j.properties -cp 'libs/*:.')

# Waits up to two minutes for a pattern to appear in a file.
await_line() {
  for _ in $(seq 240); do
    grep -Eqs "$2" "$1" && return
    sleep 0.5
  done
  tail -n 20 "$1" >&2
  fail "$1 does not contain '$2'"
}

cat >Client.java <<'JAVA'
import java.net.*;
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

public class Client {
    public static void main(String[] args) throws Exception {
        if (args[0].equals("ports")) {
            InetAddress loopback = InetAddress.getByName("127.0.0.1");
            try (var a = new ServerSocket(0, 1, loopback); var b = new ServerSocket(0, 1, loopback)) {
                System.out.println(a.getLocalPort() + " " + b.getLocalPort());
            }
            return;
        }
        Map<String, Object> config = Map.of("bootstrap.servers", args[1]);
        String topic = args[2];
        long created = Long.parseLong(args[3]);
        if (args[0].equals("produce")) {
            var settings = Map.of("cleanup.policy", args[4], "segment.bytes", "1048576", "min.cleanable.dirty.ratio", "0");
            try (Admin admin = Admin.create(config);
                 var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
                admin.createTopics(List.of(new NewTopic(topic, 1, (short) 1).configs(settings))).all().get();
                // Each record fills a segment.
                for (int i = 0; i < 3; i++) producer.send(new ProducerRecord<>(topic, 0, created + i, "key", ".".repeat(600_000))).get();
            }
            return;
        }
        var partition = new TopicPartition(topic, 0);
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(List.of(partition));
            consumer.seek(partition, 2);
            var record = consumer.poll(Duration.ofSeconds(60)).iterator().next();
            var found = consumer.offsetsForTimes(Map.of(partition, record.timestamp())).get(partition);
            System.out.printf("the record is at offset %d, and the search for its timestamp returns %s%n", record.offset(),
                    found == null ? null : found.offset());
        }
    }
}
JAVA
javac -proc:none -cp 'libs/*' Client.java
client() { "${jvm[@]}" -Dlevel=ERROR Client "$@"; }
expect() { # label, actual, expected
  echo "$1: $2"
  [ "$2" = "$3" ] || fail "expected $3"
}

read -r port controller_port < <(client ports)
cat >server.properties <<PROPERTIES
process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://127.0.0.1:$port,CONTROLLER://127.0.0.1:$controller_port
controller.listener.names=CONTROLLER
controller.quorum.voters=1@127.0.0.1:$controller_port
log.dirs=$work/data
log.cleaner.dedupe.buffer.size=2097152
log.cleaner.backoff.ms=500
PROPERTIES
"${jvm[@]}" -Dlevel=ERROR kafka.tools.StorageTool format -c server.properties -t ZW1wdHktc2VnbWVudC0wMQ >/dev/null
"${jvm[@]}" -Dlevel=INFO kafka.Kafka server.properties >broker.log 2>&1 &
await_line broker.log 'Kafka Server started'

minute_ago=$((($(date +%s) - 60) * 1000))
client produce "127.0.0.1:$port" control $minute_ago delete
client produce "127.0.0.1:$port" compacted $minute_ago compact
for _ in $(seq 120); do
  [ -s data/compacted-0/00000000000000000000.log ] || break
  sleep 0.5
done
sleep 1 # The cleaner replaces the segment in memory after its file.
result='the record is at offset 2, and the search for its timestamp returns'
expect compacted "$(client search "127.0.0.1:$port" compacted 0)" "$result null"
expect control "$(client search "127.0.0.1:$port" control 0)" "$result 2"
