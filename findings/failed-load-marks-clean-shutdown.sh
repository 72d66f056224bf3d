#!/usr/bin/env bash
# Apache Kafka 3.9.2 in ZooKeeper mode: after a start that fails while the logs load, retention deletes new messages.
#
# The broker rejects one log with an error and shuts down, while its thread pool goes on to load the others. Those are never closed,
# so their time indexes stay preallocated, but the directory gets `.kafka_cleanshutdown`. The next start skips recovery, takes 0 for
# the largest timestamp of these segments, and deletes them, although retention is the default of seven days.
#
# The cause of the error is a file that an operator has left in one partition's directory. A race decides which partitions are hit.
# Control: a copy of the directory without `.kafka_cleanshutdown` keeps all messages.
#
# Output seen:
#   messages after producing: 200
#   exit status of the failed start: 1
#   marked as cleanly shut down: yes
#   preallocated time indexes: some
#   messages after the next start: fewer
#   largestRecordTimestamp=0) due to log retention time 604800000ms breach
#   messages without the marker: 200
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
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>3.9.2</version></dependency>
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
jvm=(java -Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Dlog4j.configuration=file:log4j.properties -cp 'libs/*:.')

# Waits up to two minutes for a pattern to appear in a file.
await_line() {
  for _ in $(seq 240); do
    grep -Eqs "$2" "$1" && return
    sleep 0.5
  done
  tail -n 20 "$1" >&2
  fail "$1 does not contain '$2'"
}
expect() { # label, actual, expected
  echo "$1: $2"
  [ "$2" = "$3" ] || fail "expected $3"
}

cat >Client.java <<'JAVA'
import java.net.*;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

public class Client {
    static final int PARTITIONS = 200;

    public static void main(String[] args) throws Exception {
        if (args[0].equals("ports")) {
            InetAddress loopback = InetAddress.getByName("127.0.0.1");
            try (var a = new ServerSocket(0, 1, loopback); var b = new ServerSocket(0, 1, loopback)) {
                System.out.println(a.getLocalPort() + " " + b.getLocalPort());
            }
            return;
        }
        Map<String, Object> config = Map.of("bootstrap.servers", args[1]);
        List<TopicPartition> all = new ArrayList<>();
        for (int i = 0; i < PARTITIONS; i++) all.add(new TopicPartition("orders", i));
        if (args[0].equals("produce")) {
            try (Admin admin = Admin.create(config);
                 var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
                admin.createTopics(List.of(new NewTopic("orders", PARTITIONS, (short) 1))).all().get();
                for (var partition : all) producer.send(new ProducerRecord<>("orders", partition.partition(), "key", "value")).get();
            }
        }
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            var starts = consumer.beginningOffsets(all);
            var ends = consumer.endOffsets(all);
            System.out.println(all.stream().mapToLong(partition -> ends.get(partition) - starts.get(partition)).sum());
        }
    }
}
JAVA
javac -proc:none -cp 'libs/*' Client.java
client() { "${jvm[@]}" -Dlevel=ERROR Client "$@"; }

read -r port zookeeper_port < <(client ports)
cat >zoo.cfg <<PROPERTIES
clientPortAddress=127.0.0.1
clientPort=$zookeeper_port
dataDir=$work/zookeeper
admin.enableServer=false
PROPERTIES
"${jvm[@]}" -Dlevel=INFO org.apache.zookeeper.server.ZooKeeperServerMain zoo.cfg >zookeeper.log 2>&1 &
await_line zookeeper.log 'binding to port'
cat >server.properties <<PROPERTIES
broker.id=1
listeners=PLAINTEXT://127.0.0.1:$port
zookeeper.connect=127.0.0.1:$zookeeper_port
log.dirs=$work/data
log.cleaner.dedupe.buffer.size=2097152
log.initial.task.delay.ms=0
log.retention.check.interval.ms=500
PROPERTIES

start() {
  rm -f broker.log
  "${jvm[@]}" -Dlevel=INFO kafka.Kafka server.properties >broker.log 2>&1 &
  broker=$!
  await_line broker.log 'KafkaServer id=1\] started'
}
stop() {
  kill "$broker"
  wait "$broker" || true
}
# Prints the number of messages after retention has run several times.
retained() {
  client count "127.0.0.1:$port" >/dev/null
  sleep 10
  client count "127.0.0.1:$port"
}

start
expect "messages after producing" "$(client produce "127.0.0.1:$port")" 200
stop

# Kafka loads the logs in the order of the directory.
stray=$(find data -maxdepth 1 -name 'orders-*' -print -quit)/dump.log
touch "$stray"
status=0
timeout 120 "${jvm[@]}" -Dlevel=INFO kafka.Kafka server.properties >failed.log 2>&1 || status=$?
expect "exit status of the failed start" $status 1
rm "$stray"
expect "marked as cleanly shut down" "$([ -e data/.kafka_cleanshutdown ] && echo yes)" yes
expect "preallocated time indexes" "$([ -n "$(find data -name '*.timeindex' -size +1M)" ] && echo some)" some
cp -a --sparse=always data control

start
expect "messages after the next start" "$([ "$(retained)" -lt 200 ] && echo fewer)" fewer
grep -m 1 -o 'largestRecordTimestamp=[^)]*)* due to log retention time [0-9]*ms breach' broker.log || fail "another cause"
stop

rm -r data control/.kafka_cleanshutdown
mv control data
start
expect "messages without the marker" "$(retained)" 200
