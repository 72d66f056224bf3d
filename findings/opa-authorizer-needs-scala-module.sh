#!/usr/bin/env bash
# opa-authorizer 1.5.1 with Apache Kafka 4.4.0: the published plugin loads and is configured, but its first decision for
# a user that is not a super user raises NoClassDefFoundError.
#
# The plugin uses jackson-module-scala. Neither its POM nor its "all" jar has that library, because Kafka 3 ships it.
# Kafka 4.4.0 does not. A check that only starts a node, or that connects as a super user, therefore passes.
#
# Control: the same jar with Kafka 3.9.2.
#
# Output seen:
#   3.9.2: admin [ALLOWED], alice [ALLOWED]
#   4.4.0: admin [ALLOWED], alice NoClassDefFoundError
#
# Exits 0 while the plugin behaves as described. Needs JDK 17 or later and Maven.
set -euo pipefail

fail() { echo "FAILED: $*" >&2; exit 1; }
for tool in java mvn; do
  command -v "$tool" >/dev/null || fail "$tool is missing: apt-get install openjdk-17-jdk-headless maven"
done

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

cat >pom.xml <<'XML'
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>local</groupId><artifactId>finding</artifactId><version>1</version>
  <dependencies>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-nop</artifactId><version>1.7.36</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>${kafka}</version></dependency>
    <dependency>
      <groupId>org.openpolicyagent.kafka</groupId><artifactId>opa-authorizer</artifactId><version>1.5.1</version>
      <classifier>all</classifier>
    </dependency>
  </dependencies>
</project>
XML

cat >Decide.java <<'JAVA'
import com.sun.net.httpserver.HttpServer;
import java.net.*;
import java.util.*;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.network.*;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.common.resource.*;
import org.apache.kafka.common.security.auth.*;
import org.apache.kafka.server.authorizer.*;

public class Decide {
    public static void main(String[] arguments) throws Exception {
        HttpServer agent = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
        agent.createContext("/", exchange -> {
            exchange.sendResponseHeaders(200, 0);
            exchange.getResponseBody().write("{\"result\":true}".getBytes());
            exchange.close();
        });
        agent.start();
        try {
            Authorizer plugin = new org.openpolicyagent.kafka.OpaAuthorizer();
            plugin.configure(Map.of("opa.authorizer.url", "http://127.0.0.1:" + agent.getAddress().getPort(), "super.users", "User:admin"));
            System.out.println(decide(plugin, "admin") + ", " + decide(plugin, "alice"));
        } finally {
            agent.stop(0);
        }
    }

    static String decide(Authorizer plugin, String user) {
        var context = new RequestContext(new RequestHeader(ApiKeys.METADATA, (short) 9, "client", 1), "connection",
                InetAddress.getLoopbackAddress(), new KafkaPrincipal("User", user), new ListenerName("CLIENTS"),
                SecurityProtocol.SASL_PLAINTEXT, ClientInformation.EMPTY, false);
        var topic = new ResourcePattern(ResourceType.TOPIC, "orders", PatternType.LITERAL);
        try {
            return user + " " + plugin.authorize(context, List.of(new Action(AclOperation.DESCRIBE, topic, 1, false, false)));
        } catch (Error error) {
            return user + " " + (error instanceof LinkageError ? error : error.getCause()).getClass().getSimpleName();
        }
    }
}
JAVA

expect() { # Kafka's version, the result for alice
  mvn -q -B dependency:copy-dependencies -Dkafka="$1" -DincludeScope=runtime -DoutputDirectory="$1" >&2
  output=$(java -cp "$1/*" Decide.java)
  echo "$1: $output"
  [ "$output" = "admin [ALLOWED], alice $2" ] || fail "expected $2 for alice"
}
expect 3.9.2 '[ALLOWED]'
expect 4.4.0 NoClassDefFoundError
