#!/usr/bin/env bash
# Apache Kafka 4.4.0: a commit during the restart of a partition's only broker is acknowledged, and its records are lost.
#
# The coordinator treats a partition without a leader as deleted, skips its marker, and completes the transaction (KAFKA-20734).
# The records take the outcome of the producer's next transaction, which this script aborts.
#
# Controls: `replicated` has a second replica. The transaction in `late` begins while the broker is down, so its commit waits.
#
# Output seen:
#   Couldn't find leader endpoint for partitions Set(single-0) while trying to send transaction markers for single, ...
#   committed records that are readable: single 0, replicated 10, late 10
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
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>4.4.0</version></dependency>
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
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

public class Client {
    static final Map<String, KafkaProducer<String, String>> producers = new LinkedHashMap<>();

    public static void main(String[] args) throws Exception {
        if (args[0].equals("ports")) {
            InetAddress host = InetAddress.getByName("127.0.0.1");
            try (var a = new ServerSocket(0, 1, host); var b = new ServerSocket(0, 1, host); var c = new ServerSocket(0, 1, host)) {
                System.out.println(a.getLocalPort() + " " + b.getLocalPort() + " " + c.getLocalPort());
            }
            return;
        }
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", args[0]))) {
            admin.createTopics(List.of(topic("__transaction_state", 1), topic("single", 2), topic("replicated", 2, 1), topic("late", 2)))
                    .all().get();
            for (String topic : List.of("single", "replicated", "late")) {
                Map<String, Object> config = Map.of("bootstrap.servers", args[0], "transactional.id", topic,
                        "transaction.timeout.ms", 600_000, "max.block.ms", 180_000);
                producers.put(topic, new KafkaProducer<>(config, new StringSerializer(), new StringSerializer()));
                producers.get(topic).initTransactions();
            }
            begin("single").flush();
            begin("replicated").flush();
            System.out.println("stop broker 2");
            while (admin.describeCluster().nodes().get().size() > 1) Thread.sleep(200);
        }
        producers.get("single").commitTransaction();
        producers.get("replicated").commitTransaction();
        begin("late");
        System.out.println("start broker 2");
        producers.get("late").commitTransaction();
        List<String> counts = new ArrayList<>();
        for (String topic : producers.keySet()) {
            begin(topic).flush();
            producers.get(topic).abortTransaction();
            counts.add(topic + " " + readCommitted(args[0], new TopicPartition(topic, 0)));
        }
        System.out.println("committed records that are readable: " + String.join(", ", counts));
    }

    static NewTopic topic(String name, Integer... replicas) {
        return new NewTopic(name, Map.of(0, List.of(replicas)));
    }

    static KafkaProducer<String, String> begin(String topic) {
        var producer = producers.get(topic);
        producer.beginTransaction();
        for (int i = 0; i < 10; i++) producer.send(new ProducerRecord<>(topic, 0, "key", "message " + i));
        return producer;
    }

    static int readCommitted(String server, TopicPartition partition) {
        Map<String, Object> config = Map.of("bootstrap.servers", server, "isolation.level", "read_committed");
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(List.of(partition));
            consumer.seek(partition, 0);
            int count = 0;
            while (consumer.position(partition) < 20) count += consumer.poll(Duration.ofMillis(200)).count();
            return count;
        }
    }
}
JAVA
javac -proc:none -cp 'libs/*' Client.java

read -r -a ports < <("${jvm[@]}" Client ports)
configure() { # id, roles, additional listeners
  cat >"$1.properties" <<PROPERTIES
process.roles=$2
node.id=$1
listeners=PLAINTEXT://127.0.0.1:${ports[$1]}$3
controller.listener.names=CONTROLLER
controller.quorum.voters=1@127.0.0.1:${ports[0]}
log.dirs=$work/data-$1
log.cleaner.dedupe.buffer.size=2097152
transaction.state.log.num.partitions=1
PROPERTIES
  "${jvm[@]}" -Dlevel=ERROR kafka.tools.StorageTool format -c "$1.properties" -t c2tpcHBlZC1tYXJrZXItMQ >/dev/null
}
start() {
  rm -f "$1.log"
  "${jvm[@]}" -Dlevel=INFO kafka.Kafka "$1.properties" >"$1.log" 2>&1 &
  broker=$!
  await_line "$1.log" 'Kafka Server started'
}

configure 1 broker,controller ",CONTROLLER://127.0.0.1:${ports[0]}"
configure 2 broker ""
start 1
start 2
"${jvm[@]}" -Dlevel=ERROR Client "127.0.0.1:${ports[1]}" >client.log 2>&1 &
await_line client.log 'stop broker 2'
kill "$broker"
wait "$broker" || true
await_line client.log 'start broker 2'
start 2
await_line client.log readable
grep -o "Couldn't find leader endpoint.*" 1.log || fail "no marker was skipped"
grep 'readable: single 0, replicated 10, late 10' client.log || fail "$(tail -n 1 client.log)"
