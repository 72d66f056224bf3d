#!/usr/bin/env bash
# Apache Kafka 3.9.2: DescribeLogDirs returns UNKNOWN_SERVER_ERROR for a healthy log directory if the broker runs in a chroot
# whose root is not a mount point.
#
# The broker looks up the directory's file system, to report its size (KIP-827, Kafka 3.3). The JDK finds none, and the broker
# logs "Mount point not found". The response then lacks the replicas too, although the broker serves them.
#
# Controls: 3.2.3 in the same chroot, and 3.9.2 after the root has been mounted on itself.
#
# Output seen:
#   3.2.3 in a directory: produced offset 0, replicas [orders-0], error null
#   3.9.2 in a directory: produced offset 0, replicas [], error UnknownServerException
#   3.9.2 in a mount point: produced offset 0, replicas [orders-0], error null
#
# Exits 0 while Kafka behaves as described. Needs JDK 17 or later, Maven, and root or user namespaces.
set -euo pipefail

fail() { echo "FAILED: $*" >&2; exit 1; }
for tool in java mvn unshare chroot ip; do
  command -v "$tool" >/dev/null || fail "$tool is missing"
done

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

for version in 3.2.3 3.9.2; do
  cat >pom.xml <<XML
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>local</groupId><artifactId>finding</artifactId><version>1</version>
  <dependencies>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-reload4j</artifactId><version>1.7.36</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>$version</version></dependency>
  </dependencies>
</project>
XML
  mvn -q -B dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory=$version >&2
done

mkdir files
cat >files/log4j.properties <<'PROPERTIES'
log4j.rootLogger=WARN, stderr
log4j.appender.stderr=org.apache.log4j.ConsoleAppender
log4j.appender.stderr.Target=System.err
log4j.appender.stderr.layout=org.apache.log4j.SimpleLayout
PROPERTIES
cat >files/server.properties <<'PROPERTIES'
process.roles=broker,controller
node.id=1
controller.quorum.voters=1@127.0.0.1:9093
controller.listener.names=CONTROLLER
listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093
log.dirs=/data
PROPERTIES
cat >files/Describe.java <<'JAVA'
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

public class Describe {
    public static void main(String[] arguments) throws Exception {
        Map<String, Object> config = Map.of("bootstrap.servers", "127.0.0.1:9092");
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
                var admin = Admin.create(config)) {
            long offset = producer.send(new ProducerRecord<>("orders", "value")).get().offset();
            var directory = admin.describeLogDirs(List.of(1)).allDescriptions().get().get(1).get("/data");
            var error = directory.error() == null ? null : directory.error().getClass().getSimpleName();
            System.out.printf("produced offset %d, replicas %s, error %s%n", offset, directory.replicaInfos().keySet(), error);
        }
    }
}
JAVA

# Runs in new namespaces, which end the mounts and the broker.
describe() { # root, its kind, the path of java
  ip link set lo up
  [ "$2" = directory ] || mount --bind "$1" "$1"
  for path in /bin /dev /etc /lib /lib64 /proc /usr "${3%/bin/java}"; do
    [ ! -d "$path" ] || { mkdir -p "$1$path" && mount --rbind "$path" "$1$path"; }
  done
  local jvm=(chroot "$1" "$3" -Xmx256m -XX:TieredStopAtLevel=1 -cp '/libs/*:/')
  "${jvm[@]}" kafka.tools.StorageTool format -t MkU3OEVBNTcwNTJENDM2Qg -c server.properties >&2
  "${jvm[@]}" kafka.Kafka server.properties >&2 &
  "${jvm[@]}" Describe.java
}

expect() { # version, kind of root, expected output
  local root output
  root=$(mktemp -d "$work/root.XXXXXX")
  mkdir "$root/tmp" && cp -r "$1" "$root/libs" && cp files/* "$root"
  output=$(unshare --map-root-user --mount --net --pid --mount-proc --kill-child \
    bash -ec "$(declare -f describe)"'; describe "$@"' - "$root" "$2" "$(realpath "$(command -v java)")" 2>log) ||
    fail "$(tail -n 20 log)"
  echo "$1 in a $2: $output"
  [ "$output" = "produced offset 0, $3" ] || fail "expected $3"
}
expect 3.2.3 directory 'replicas [orders-0], error null'
expect 3.9.2 directory 'replicas [], error UnknownServerException'
grep -q 'Mount point not found' log || fail "the broker has logged another cause"
expect 3.9.2 'mount point' 'replicas [orders-0], error null'
