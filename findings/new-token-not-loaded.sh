#!/usr/bin/env bash
# Apache Kafka 3.9.2: a delegation token that is created in dual write cannot authenticate at a broker in migration mode.
#
# The broker forwards CreateDelegationToken to the KRaft controller, and the request succeeds. The broker nevertheless
# rejects that token until it restarts.
# Controls: a token from before the migration, and the new token after the restart.
#
# Output seen:
#   ZooKeeper mode, old token: accepted
#   dual write, old token: accepted
#   dual write, new token: rejected
#   after a restart, new token: accepted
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
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.errors.SaslAuthenticationException;

public class Client {
    public static void main(String[] args) throws Exception {
        switch (args[0]) {
            case "ports" -> {
                var sockets = new ArrayList<ServerSocket>();
                while (sockets.size() < 4) sockets.add(new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1")));
                System.out.println(String.join(" ", sockets.stream().map(socket -> "" + socket.getLocalPort()).toList()));
            }
            case "create" -> {
                try (var admin = connect(args[1], "PLAIN", "plain.PlainLoginModule required username=alice password=secret")) {
                    var token = admin.createDelegationToken().delegationToken().get();
                    System.out.printf("username=\"%s\" password=\"%s\"%n", token.tokenInfo().tokenId(), token.hmacAsBase64String());
                }
            }
            default -> {
                // The broker has ten seconds to learn of the token.
                for (int attempt = 0; attempt < 10; attempt++, Thread.sleep(1000)) {
                    try (var admin = connect(args[1], "SCRAM-SHA-256", "scram.ScramLoginModule required tokenauth=true " + args[2])) {
                        admin.describeCluster().clusterId().get();
                        System.out.println("accepted");
                        return;
                    } catch (ExecutionException error) {
                        if (!(error.getCause() instanceof SaslAuthenticationException)) throw error;
                    }
                }
                System.out.println("rejected");
            }
        }
    }

    static Admin connect(String port, String mechanism, String login) {
        return Admin.create(Map.of("bootstrap.servers", "127.0.0.1:" + port, "security.protocol", "SASL_PLAINTEXT",
            "sasl.mechanism", mechanism, "sasl.jaas.config", "org.apache.kafka.common.security." + login + ";"));
    }
}
JAVA
javac -proc:none -cp 'libs/*' Client.java
client() { "${jvm[@]}" -Dlevel=OFF Client "$@"; }

read -r zookeeper_port internal_port port controller_port < <(client ports)
printf '%s\n' "dataDir=$work/zookeeper" "clientPort=$zookeeper_port" clientPortAddress=127.0.0.1 admin.enableServer=false >zoo.cfg
"${jvm[@]}" -Dlevel=INFO org.apache.zookeeper.server.ZooKeeperServerMain zoo.cfg >zookeeper.log 2>&1 &

cat >common.properties <<PROPERTIES
zookeeper.connect=127.0.0.1:$zookeeper_port
listener.security.protocol.map=INTERNAL:PLAINTEXT,CLIENTS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT
inter.broker.listener.name=INTERNAL
delegation.token.secret.key=made-up
PROPERTIES
cat >migration.properties <<PROPERTIES
zookeeper.metadata.migration.enable=true
controller.listener.names=CONTROLLER
controller.quorum.voters=3000@127.0.0.1:$controller_port
PROPERTIES
cat common.properties - >broker.properties <<PROPERTIES
broker.id=1
listeners=INTERNAL://127.0.0.1:$internal_port,CLIENTS://127.0.0.1:$port
log.dirs=$work/broker
log.cleaner.dedupe.buffer.size=2097152
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256
listener.name.clients.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_alice=secret;
listener.name.clients.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
PROPERTIES
cat common.properties migration.properties - >controller.properties <<PROPERTIES
process.roles=controller
node.id=3000
listeners=CONTROLLER://127.0.0.1:$controller_port
log.dirs=$work/controller
PROPERTIES

restart_broker() {
  [ -z "${broker-}" ] || { kill "$broker"; wait "$broker" || true; }
  rm -f broker.log
  "${jvm[@]}" -Dlevel=INFO kafka.Kafka broker.properties >broker.log 2>&1 &
  broker=$!
  await_line broker.log 'KafkaServer id=1\] started'
}
expect() { # label, token, result
  local result
  result=$(client authenticate "$port" "$2")
  echo "$1: $result"
  [ "$result" = "$3" ] || fail "expected: $3"
}

restart_broker
old=$(client create "$port")
expect 'ZooKeeper mode, old token' "$old" accepted

cluster_id=$(sed -n 's/^cluster.id=//p' broker/meta.properties)
"${jvm[@]}" -Dlevel=ERROR kafka.tools.StorageTool format -c controller.properties "--cluster-id=$cluster_id" >/dev/null
"${jvm[@]}" -Dlevel=INFO kafka.Kafka controller.properties >controller.log 2>&1 &
cat migration.properties >>broker.properties
restart_broker
await_line controller.log 'to DUAL_WRITE state'

new=$(client create "$port")
expect 'dual write, old token' "$old" accepted
expect 'dual write, new token' "$new" rejected
restart_broker
expect 'after a restart, new token' "$new" accepted
