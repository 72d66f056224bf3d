#!/usr/bin/env bash
# Apache Kafka 3.9.2: an admin client with bootstrap.controllers that connects during an election does not find the leader.
#
# A controller without a leader lists the controllers, but no active one. The client keeps that response instead of
# requesting another, so its call times out although the quorum has a leader. Tools with --bootstrap-controller use this client.
# Control: a client that connects after the election.
#
# Output seen:
#   connected after the election: found the leader
#   connected during the election: Timed out waiting for a node assignment. Call: describeMetadataQuorum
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
import org.apache.kafka.clients.admin.*;

public class Client {
    public static void main(String[] args) throws Exception {
        if (args[0].equals("ports")) {
            InetAddress loopback = InetAddress.getByName("127.0.0.1");
            try (var a = new ServerSocket(0, 1, loopback); var b = new ServerSocket(0, 1, loopback)) {
                System.out.println(a.getLocalPort() + " " + b.getLocalPort());
            }
            return;
        }
        Admin early = connect(args[0], false);
        System.out.println("no leader");
        System.out.println("connected after the election: " + describe(connect(args[0], true)));
        System.out.println("connected during the election: " + describe(early));
    }

    /** Returns the first client that finds a leader, or the first that finds none. */
    static Admin connect(String address, boolean hasLeader) throws Exception {
        for (;; Thread.sleep(200)) {
            Admin admin = Admin.create(Map.of("bootstrap.controllers", address));
            if (describe(admin).equals("found the leader") == hasLeader) return admin;
            admin.close();
        }
    }

    static String describe(Admin admin) throws InterruptedException {
        try {
            admin.describeMetadataQuorum(new DescribeMetadataQuorumOptions().timeoutMs(5000)).quorumInfo().get();
            return "found the leader";
        } catch (ExecutionException e) {
            return e.getCause().getMessage();
        }
    }
}
JAVA
javac -proc:none -cp 'libs/*' Client.java

read -r -a ports < <("${jvm[@]}" -Dlevel=ERROR Client ports)
start() {
  "${jvm[@]}" -Dlevel=INFO kafka.Kafka "$1.properties" >"$1.log" 2>&1 &
}
for id in 0 1; do
  cat >$id.properties <<PROPERTIES
process.roles=controller
node.id=$id
listeners=CONTROLLER://127.0.0.1:${ports[id]}
controller.listener.names=CONTROLLER
controller.quorum.voters=0@127.0.0.1:${ports[0]},1@127.0.0.1:${ports[1]}
log.dirs=$work/data-$id
PROPERTIES
  "${jvm[@]}" -Dlevel=ERROR kafka.tools.StorageTool format -c $id.properties -t c3RyYXktdGltZS1pbmRleA >/dev/null
  start $id
done
for id in 0 1; do await_line $id.log 'Our registration has been persisted'; done

# The election lasts until the second voter returns.
kill $!
wait $! || true
sleep 6
"${jvm[@]}" -Dlevel=OFF Client "127.0.0.1:${ports[0]}" >client.log &
await_line client.log 'no leader'
start 1
await_line client.log 'during the election'
grep connected client.log
grep -q 'after the election: found the leader' client.log || fail 'the control found no leader'
grep -q 'during the election: Timed out waiting for a node assignment' client.log || fail 'expected a timeout'
