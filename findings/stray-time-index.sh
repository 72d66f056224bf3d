#!/usr/bin/env bash
# Apache Kafka 4.3.1: retention deletes new messages of a stray replica that an operator has renamed back.
#
# A broker renames a replica without a topic id to `-stray` and keeps its data. It leaves the time index of the active segment
# preallocated and filled with zeros, even after a clean shutdown. When the directory has its name and topic id again, the broker
# takes 0 for the segment's largest timestamp and deletes the segment, although retention is the default of seven days.
#
# The script removes `partition.metadata` to get replicas without a topic id, as old ZooKeeper-mode brokers leave them.
# Control: a second stray, whose index files are deleted before the restart, keeps its messages.
#
# Output seen:
#   offsets after producing: restored 0..100, control 0..100
#   time index bytes of the replica: 24
#   offsets without topic ids: restored 0..0, control 0..0
#   time index bytes of the stray: 10485756
#   Deleting segment LogSegment(baseOffset=0, ..., largestRecordTimestamp=0) due to log retention time 604800000ms breach ...
#   offsets after renaming back: restored 100..100, control 0..100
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
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringSerializer;

public class Client {
    static final List<String> TOPICS = List.of("restored", "control");

    public static void main(String[] args) throws Exception {
        if (args[0].equals("ports")) {
            InetAddress loopback = InetAddress.getByName("127.0.0.1");
            try (var a = new ServerSocket(0, 1, loopback); var b = new ServerSocket(0, 1, loopback)) {
                System.out.println(a.getLocalPort() + " " + b.getLocalPort());
            }
            return;
        }
        Map<String, Object> config = Map.of("bootstrap.servers", args[1]);
        try (Admin admin = Admin.create(config)) {
            if (args[0].equals("produce")) {
                admin.createTopics(TOPICS.stream().map(t -> new NewTopic(t, 1, (short) 1)).toList()).all().get();
                try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
                    for (String topic : TOPICS)
                        for (int i = 0; i < 100; i++) producer.send(new ProducerRecord<>(topic, "message " + i)).get();
                }
            }
            List<String> ranges = new ArrayList<>();
            for (String topic : TOPICS)
                ranges.add(topic + " " + offset(admin, topic, OffsetSpec.earliest()) + ".." + offset(admin, topic, OffsetSpec.latest()));
            System.out.println(String.join(", ", ranges));
        }
    }

    static long offset(Admin admin, String topic, OffsetSpec spec) throws Exception {
        var partition = new TopicPartition(topic, 0);
        return admin.listOffsets(Map.of(partition, spec)).partitionResult(partition).get().offset();
    }
}
JAVA
javac -proc:none -cp 'libs/*' Client.java
client() { "${jvm[@]}" -Dlevel=ERROR Client "$@"; }

read -r port controller_port < <(client ports)
cat >server.properties <<PROPERTIES
process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://127.0.0.1:$port,CONTROLLER://127.0.0.1:$controller_port
controller.listener.names=CONTROLLER
controller.quorum.voters=1@127.0.0.1:$controller_port
log.dirs=$work/data
log.cleaner.dedupe.buffer.size=2097152
log.initial.task.delay.ms=0
log.retention.check.interval.ms=500
PROPERTIES
"${jvm[@]}" -Dlevel=ERROR kafka.tools.StorageTool format -c server.properties -t c3RyYXktdGltZS1pbmRleA >/dev/null

start() {
  rm -f broker.log
  "${jvm[@]}" -Dlevel=INFO kafka.Kafka server.properties >broker.log 2>&1 &
  broker=$!
  await_line broker.log 'Kafka Server started'
}
stop() {
  kill "$broker"
  wait "$broker" || true
  [ -f data/.kafka_cleanshutdown ] || fail "the broker did not shut down cleanly"
}
expect() { # label, actual, expected
  echo "$1: $2"
  [ "$2" = "$3" ] || fail "expected $3"
}
time_index_bytes() { echo $(($(wc -c <"$1/00000000000000000000.timeindex"))); }

start
expect "offsets after producing" "$(client produce "127.0.0.1:$port")" "restored 0..100, control 0..100"
stop
echo "time index bytes of the replica: $(time_index_bytes data/restored-0)"

rm data/{restored,control}-0/partition.metadata
start
expect "offsets without topic ids" "$(client offsets "127.0.0.1:$port")" "restored 0..0, control 0..0"
stop
expect "time index bytes of the stray" "$(time_index_bytes data/restored-0.*-stray)" 10485756

# Replace the empty replicas that the broker has created with the strays.
for topic in restored control; do
  mv "data/$topic-0/partition.metadata" "data/$topic-0".*-stray/
  rm -r "data/$topic-0"
  mv "data/$topic-0".*-stray "data/$topic-0"
done
rm data/control-0/*.{index,timeindex}
start
deletion='partition=restored-0.*Deleting segment.*retention time'
await_line broker.log "$deletion"
grep -E -m 1 "$deletion" broker.log | sed 's/.*Deleting/Deleting/'
sleep 2 # Retention checks the control several more times.
expect "offsets after renaming back" "$(client offsets "127.0.0.1:$port")" "restored 100..100, control 0..100"
