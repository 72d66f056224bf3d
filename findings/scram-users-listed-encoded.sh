#!/usr/bin/env bash
# Apache Kafka 2.8.2: DescribeUserScramCredentials without names lists a user under the URL-encoded name of its znode.
#
# The same broker describes that user only under its real name. A list of the users from before an upgrade or a migration therefore
# differs from a later one, although no credential has changed.
# Control: Kafka 3.9.2 lists the real name for the same znode.
#
# Output seen:
#   Kafka 2.8.2: listed [billing%40example.com], by the real name [billing@example.com], by the encoded name []
#   Kafka 3.9.2: listed [billing@example.com], by the real name [billing@example.com], by the encoded name []
#
# Exits 0 while Kafka behaves as described. Needs JDK 17 or later and Maven.
set -euo pipefail

fail() { echo "FAILED: $*" >&2; exit 1; }
for tool in java mvn; do
  command -v "$tool" >/dev/null || fail "$tool is missing"
done

work=$(mktemp -d)
cleanup() {
  for pid in $(jobs -pr); do kill -KILL "$pid" || true; done
  wait 2>/dev/null
  rm -rf "$work"
}
trap cleanup EXIT
cd "$work"

download() { # Kafka version
  cat >pom.xml <<XML
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>local</groupId><artifactId>finding</artifactId><version>1</version>
  <dependencies>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-reload4j</artifactId><version>1.7.36</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>$1</version></dependency>
  </dependencies>
</project>
XML
  mvn -q -B dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory="$1" >&2
}

cat >log4j.properties <<'PROPERTIES'
log4j.rootLogger=INFO, stderr
log4j.appender.stderr=org.apache.log4j.ConsoleAppender
log4j.appender.stderr.Target=System.err
log4j.appender.stderr.layout=org.apache.log4j.PatternLayout
log4j.appender.stderr.layout.ConversionPattern=%p %m%n
PROPERTIES
jvm=(java -Xmx256m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Dlog4j.configuration=file:log4j.properties)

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
free_port() { # the first port to try
  local port=$1
  while (: <"/dev/tcp/127.0.0.1/$port") 2>/dev/null; do port=$((port + 1)); done
  echo "$port"
}
port=$(free_port $((10000 + RANDOM % 1000)))
zookeeper_port=$(free_port $((port + 1)))

download 2.8.2
download 3.9.2
cat >Users.java <<'JAVA'
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.*;

public class Users {
    public static void main(String[] args) throws Exception {
        try (var admin = Admin.create(Map.<String, Object>of("bootstrap.servers", args[0]))) {
            String user = "billing@example.com";
            var info = new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_256, 4096);
            admin.alterUserScramCredentials(List.of(new UserScramCredentialUpsertion(user, info, "made-up"))).all().get();
            System.out.printf("listed %s, by the real name %s, by the encoded name %s%n",
                    admin.describeUserScramCredentials().users().get(),
                    admin.describeUserScramCredentials(List.of(user)).users().get(),
                    admin.describeUserScramCredentials(List.of("billing%40example.com")).users().get());
        }
    }
}
JAVA
cat >zoo.cfg <<PROPERTIES
clientPortAddress=127.0.0.1
clientPort=$zookeeper_port
dataDir=$work/zookeeper
admin.enableServer=false
PROPERTIES
"${jvm[@]}" -cp '3.9.2/*' org.apache.zookeeper.server.ZooKeeperServerMain zoo.cfg >zookeeper.log 2>&1 &
await_line zookeeper.log 'binding to port'
cat >server.properties <<PROPERTIES
broker.id=1
listeners=PLAINTEXT://127.0.0.1:$port
zookeeper.connect=127.0.0.1:$zookeeper_port
log.dirs=$work/data
log.cleaner.dedupe.buffer.size=2097152
PROPERTIES

check() { # Kafka version, listed name
  "${jvm[@]}" -cp "$1/*" kafka.Kafka server.properties >"$1.log" 2>&1 &
  await_line "$1.log" 'KafkaServer id=1\] started'
  expect "Kafka $1" "$("${jvm[@]}" -cp '3.9.2/*' Users.java "127.0.0.1:$port" 2>client.log)" \
    "listed [$2], by the real name [billing@example.com], by the encoded name []"
  kill $!
  wait $! || true
}
check 2.8.2 billing%40example.com
check 3.9.2 billing@example.com
