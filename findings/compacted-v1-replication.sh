#!/usr/bin/env bash
# Apache Kafka 4.3.1: a follower cannot replicate what the log cleaner has compacted from message format v1.
#
# The cleaner rewrites the records that it retains as v2 batches with partition leader epoch -1. A new follower rejects that epoch,
# logs an error and marks the partition as failed. Its replica stays empty and does not join the ISR.
#
# The script writes the segments with Kafka's own record classes, in place of data that an old broker has left.
# Controls: the same follower replicates v1 that was not compacted, and v2 that was.
#
# Output seen:
#   Received invalid partition leader epoch entry EpochEntry[epoch=-1, startOffset=90]
#   Partition v1-compact-0 marked as failed
#   v1-compact: leader 10 records [v2 epoch -1]; follower 0 records []; ISR [1]
#   v1-delete: leader 100 records [v1]; follower 100 records [v1]; ISR [1, 2]
#   v2-compact: leader 10 records [v2 epoch 0]; follower 10 records [v2 epoch 0]; ISR [1, 2]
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
import java.nio.ByteBuffer;
import java.nio.file.*;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.common.record.internal.*;

public class Client {
    static final List<String> TOPICS = List.of("v1-compact", "v1-delete", "v2-compact");

    public static void main(String[] args) throws Exception {
        switch (args[0]) {
            case "ports" -> ports();
            case "write" -> {
                for (String topic : TOPICS) {
                    write(topic, 0, 100);
                    write(topic, 100, 101); // The cleaner skips the active segment.
                }
            }
            default -> {
                try (Admin admin = Admin.create(Map.<String, Object>of("bootstrap.servers", args[1]))) {
                    for (String topic : TOPICS) {
                        switch (args[0]) {
                            case "create" -> create(admin, topic);
                            case "reassign" -> reassign(admin, topic);
                            default -> report(admin, topic);
                        }
                    }
                }
            }
        }
    }

    static void ports() throws Exception {
        InetAddress loopback = InetAddress.getByName("127.0.0.1");
        try (var a = new ServerSocket(0, 1, loopback); var b = new ServerSocket(0, 1, loopback); var c = new ServerSocket(0, 1, loopback)) {
            System.out.println(a.getLocalPort() + " " + b.getLocalPort() + " " + c.getLocalPort());
        }
    }

    static Path segment(int broker, String topic, long baseOffset) {
        return Path.of("data" + broker, topic + "-0", String.format("%020d.log", baseOffset));
    }

    static void write(String topic, long from, long to) throws Exception {
        byte magic = Byte.parseByte(topic.substring(1, 2));
        int epoch = magic == 2 ? 0 : RecordBatch.NO_PARTITION_LEADER_EPOCH; // Format v1 has no such field.
        var builder = MemoryRecords.builder(ByteBuffer.allocate(1 << 16), magic, Compression.NONE, TimestampType.CREATE_TIME, from,
                RecordBatch.NO_TIMESTAMP, epoch);
        for (long i = from; i < to; i++) builder.append(System.currentTimeMillis(), ("key " + i % 10).getBytes(), ("value " + i).getBytes());
        try (var file = Files.newByteChannel(segment(1, topic, from), StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
            file.write(builder.build().buffer());
        }
    }

    static void create(Admin admin, String topic) throws Exception {
        var request = new NewTopic(topic, Map.of(0, List.of(1))).configs(Map.of("cleanup.policy", topic.substring(3)));
        admin.createTopics(List.of(request)).all().get();
    }

    static void reassign(Admin admin, String topic) throws Exception {
        var target = Optional.of(new NewPartitionReassignment(List.of(1, 2)));
        admin.alterPartitionReassignments(Map.of(new TopicPartition(topic, 0), target)).all().get();
    }

    static void report(Admin admin, String topic) throws Exception {
        var partition = admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).partitions().get(0);
        var isr = partition.isr().stream().map(node -> node.id()).sorted().toList();
        System.out.println(topic + ": leader " + contents(1, topic) + "; follower " + contents(2, topic) + "; ISR " + isr);
    }

    /** Returns the record count, formats and leader epochs of a replica's first segment. */
    static String contents(int broker, String topic) throws Exception {
        int count = 0;
        Set<String> formats = new TreeSet<>();
        for (var batch : MemoryRecords.readableRecords(ByteBuffer.wrap(Files.readAllBytes(segment(broker, topic, 0)))).batches()) {
            batch.ensureValid();
            formats.add("v" + batch.magic() + (batch.magic() == 2 ? " epoch " + batch.partitionLeaderEpoch() : ""));
            for (var record : batch) if (record.offset() < 100) count++;
        }
        return count + " records " + formats;
    }
}
JAVA
javac -proc:none -cp 'libs/*' Client.java
client() { "${jvm[@]}" -Dlevel=ERROR Client "$@"; }

read -r port follower_port controller_port < <(client ports)
format() { # node id, roles, listeners
  cat >"server$1.properties" <<PROPERTIES
node.id=$1
process.roles=$2
listeners=$3
controller.listener.names=CONTROLLER
controller.quorum.voters=1@127.0.0.1:$controller_port
log.dirs=$work/data$1
log.cleaner.dedupe.buffer.size=2097152
log.cleaner.backoff.ms=500
PROPERTIES
  "${jvm[@]}" -Dlevel=ERROR kafka.tools.StorageTool format -c "server$1.properties" -t Y29tcGFjdGVkLWZvcm1hdA >/dev/null
}
start() {
  rm -f "broker$1.log"
  "${jvm[@]}" -Dlevel=INFO kafka.Kafka "server$1.properties" >"broker$1.log" 2>&1 &
  broker=$!
  await_line "broker$1.log" 'Kafka Server started'
}
format 1 broker,controller "PLAINTEXT://127.0.0.1:$port,CONTROLLER://127.0.0.1:$controller_port"
format 2 broker "PLAINTEXT://127.0.0.1:$follower_port"

start 1
client create "127.0.0.1:$port"
await_line broker1.log 'Created log for partition v2-compact-0'
kill "$broker"
wait "$broker" || true

# The broker rebuilds the indexes and the leader epoch cache from the segments.
rm -f data1/v[12]-*/{*.index,*.timeindex,leader-epoch-checkpoint}
client write
start 1
for topic in v1-compact v2-compact; do await_line broker1.log "cleaned log $topic-0"; done

start 2
client reassign "127.0.0.1:$port"
for topic in v1-delete v2-compact; do await_line broker1.log "isr=\[1, 2\].* for topic $topic"; done
for line in 'Received invalid partition leader epoch entry.*' 'Partition v1-compact-0 marked as failed'; do
  await_line broker2.log "$line"
  grep -Eo -m 1 "$line" broker2.log
done
sleep 10 # The follower has time to retry.

client report "127.0.0.1:$port" | tee report
diff - report <<'EXPECTED' || fail "the replicas are not as described"
v1-compact: leader 10 records [v2 epoch -1]; follower 0 records []; ISR [1]
v1-delete: leader 100 records [v1]; follower 100 records [v1]; ISR [1, 2]
v2-compact: leader 10 records [v2 epoch 0]; follower 10 records [v2 epoch 0]; ISR [1, 2]
EXPECTED
