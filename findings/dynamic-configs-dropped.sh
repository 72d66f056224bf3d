#!/usr/bin/env bash
# Apache Kafka 4.4.0: a restarted broker applies none of its dynamic configs if it rejects one of them (KAFKA-20890).
#
# A running broker accepts a thread count up to twice its current one, so two changes can quadruple it. At the next start,
# the broker compares the last value with its file, and rejects it together with an unrelated retention. It still starts.
# Control: a restart after the first change.
#
# Output seen:
#   doubled, before the restart: num.replica.fetchers=2 log.retention.ms=-1
#   doubled, after the restart: num.replica.fetchers=2 log.retention.ms=-1
#   doubled twice, before the restart: num.replica.fetchers=4 log.retention.ms=-1
#   doubled twice, after the restart: num.replica.fetchers=1 log.retention.ms=null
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
import org.apache.kafka.common.config.ConfigResource;

public class Client {
    public static void main(String[] args) throws Exception {
        if (args[0].equals("ports")) {
            InetAddress loopback = InetAddress.getByName("127.0.0.1");
            try (var a = new ServerSocket(0, 1, loopback); var b = new ServerSocket(0, 1, loopback)) {
                System.out.println(a.getLocalPort() + " " + b.getLocalPort());
            }
            return;
        }
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", args[0]))) {
            for (int i = 1; i < args.length; i++) {
                var entry = new ConfigEntry(args[i].split("=")[0], args[i].split("=")[1]);
                var defaults = new ConfigResource(ConfigResource.Type.BROKER, "");
                admin.incrementalAlterConfigs(Map.of(defaults, List.of(new AlterConfigOp(entry, AlterConfigOp.OpType.SET)))).all().get();
            }
            Thread.sleep(3000);
            var broker = new ConfigResource(ConfigResource.Type.BROKER, "1");
            var config = admin.describeConfigs(List.of(broker)).all().get().get(broker);
            var keys = List.of("num.replica.fetchers", "log.retention.ms");
            System.out.println(String.join(" ", keys.stream().map(key -> key + "=" + config.get(key).value()).toList()));
        }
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
PROPERTIES
"${jvm[@]}" -Dlevel=ERROR kafka.tools.StorageTool format -c server.properties -t c3RyYXktdGltZS1pbmRleA >/dev/null

restart() {
  [ -z "${pid-}" ] || { kill "$pid"; wait "$pid" || true; }
  rm -f server.log
  "${jvm[@]}" -Dlevel=INFO kafka.Kafka server.properties >server.log 2>&1 &
  pid=$!
  await_line server.log 'Kafka Server started'
}
expect() { # label, thread count, retention, changes
  local values
  values=$(client "127.0.0.1:$port" "${@:4}")
  echo "$1: $values"
  [ "$values" = "num.replica.fetchers=$2 log.retention.ms=$3" ] || fail "expected $2 and $3"
}

restart
expect 'doubled, before the restart' 2 -1 log.retention.ms=-1 num.replica.fetchers=2
restart
expect 'doubled, after the restart' 2 -1
expect 'doubled twice, before the restart' 4 -1 num.replica.fetchers=4
restart
expect 'doubled twice, after the restart' 1 null
