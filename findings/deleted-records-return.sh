#!/usr/bin/env bash
# Apache Kafka 4.4.0: records that DeleteRecords has removed return after a broker has started without its controller.
#
# The broker cannot register, and shuts down before it has loaded its logs. That shutdown still rewrites
# `log-start-offset-checkpoint`, with no entries. At the next start, each log begins at its first segment.
# Control: an ordinary restart keeps the log start offset.
#
# Output seen:
#   after DeleteRecords: 60..100
#   after a restart: 60..100
#   after a start without the controller: 0..100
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
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringSerializer;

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
        try (Admin admin = Admin.create(config)) {
            String topic = args[2];
            if (args[0].equals("produce")) {
                admin.createTopics(List.of(new NewTopic(topic, 1, (short) 1))).all().get();
                try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
                    for (int i = 0; i < 100; i++) producer.send(new ProducerRecord<>(topic, "message " + i)).get();
                }
                admin.deleteRecords(Map.of(new TopicPartition(topic, 0), RecordsToDelete.beforeOffset(60))).all().get();
            }
            System.out.println(offset(admin, topic, OffsetSpec.earliest()) + ".." + offset(admin, topic, OffsetSpec.latest()));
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
format() { # role, id, listener
  cat >"$1.properties" <<PROPERTIES
process.roles=$1
node.id=$2
listeners=$3
controller.listener.names=CONTROLLER
controller.quorum.voters=2@127.0.0.1:$controller_port
log.dirs=$work/$1
log.cleaner.dedupe.buffer.size=2097152
PROPERTIES
  "${jvm[@]}" -Dlevel=ERROR kafka.tools.StorageTool format -c "$1.properties" -t c3RyYXktdGltZS1pbmRleA >/dev/null
}
format broker 1 "PLAINTEXT://127.0.0.1:$port"
format controller 2 "CONTROLLER://127.0.0.1:$controller_port"

declare -A pids
start() { # role, awaited line, arguments
  rm -f "$1.log"
  "${jvm[@]}" -Dlevel=INFO kafka.Kafka "$1.properties" "${@:3}" >"$1.log" 2>&1 &
  pids[$1]=$!
  await_line "$1.log" "${2:-Kafka Server started}"
}
stop() {
  for role in "$@"; do
    kill "${pids[$role]}"
    wait "${pids[$role]}" || true
  done
}
expect() { # label, action, topic, offsets
  local offsets
  offsets=$(client "$2" "127.0.0.1:$port" "$3")
  echo "$1: $offsets"
  [ "$offsets" = "$4" ] || fail "expected $4"
}

start controller
start broker
expect "after DeleteRecords" produce events 60..100
stop broker
start broker
expect "after a restart" offsets events 60..100
stop broker controller

start broker 'unable to register' --override initial.broker.registration.timeout.ms=5000
wait "${pids[broker]}" || true
start controller
start broker
expect "after a start without the controller" offsets events 0..100
