#!/usr/bin/env bash
# Apache Kafka 3.9.2: a broker's channel to the controller drops the request that it has in flight when the controller
# changes from a broker to a KRaft controller. It neither repeats the request nor calls its handler.
#
# The channel replaces its network client at that change. A broker sends one AlterPartition request at a time, so it then
# changes no ISR until its restart, and logs nothing about the cause. kraft-bridge controllers delay the takeover while
# ISRs grow, and `apply` and `rollback` restart a leader that has stalled anyway.
#
# Control: the same requests without the change.
#
# Output seen:
#   same controller: completed [first, second]
#   other kind of controller: completed [second]
#
# Exits 0 while Kafka behaves as described. Needs JDK 17 or later and Maven.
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
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>3.9.2</version></dependency>
  </dependencies>
</project>
XML
mvn -q -B dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory=libs >&2

cat >Channel.java <<'JAVA'
import java.io.*;
import java.net.*;
import java.nio.ByteBuffer;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicBoolean;
import kafka.server.*;
import org.apache.kafka.clients.ClientResponse;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.protocol.*;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.server.ControllerRequestCompletionHandler;

public class Channel {
    static final Semaphore received = new Semaphore(0);
    static final BlockingQueue<String> completed = new LinkedBlockingQueue<>();

    /** A controller that responds to AlterPartition after two seconds. */
    static void serve(Socket socket) {
        try (socket) {
            var in = new DataInputStream(socket.getInputStream());
            var out = new DataOutputStream(socket.getOutputStream());
            while (true) {
                var header = RequestHeader.parse(ByteBuffer.wrap(in.readNBytes(in.readInt())));
                Message body = new AlterPartitionResponseData();
                if (header.apiKey() == ApiKeys.API_VERSIONS) {
                    var versions = new ApiVersionsResponseData();
                    versions.apiKeys().add(ApiVersionsResponse.toApiVersion(ApiKeys.ALTER_PARTITION));
                    body = versions;
                } else {
                    received.release();
                    Thread.sleep(2000);
                }
                var head = header.toResponseHeader();
                var bytes = RequestUtils.serialize(head.data(), head.headerVersion(), body, header.apiVersion());
                out.writeInt(bytes.limit());
                out.write(bytes.array(), 0, bytes.limit());
            }
        } catch (IOException | InterruptedException closed) {
            // The channel has closed its connection.
        }
    }

    static void send(NodeToControllerChannelManagerImpl channel, String name) {
        var request = new AlterPartitionRequest.Builder(new AlterPartitionRequestData(), true);
        channel.sendRequest(request, new ControllerRequestCompletionHandler() {
            public void onComplete(ClientResponse response) { completed.add(name); }
            public void onTimeout() { completed.add(name + " timed out"); }
        });
    }

    public static void main(String[] arguments) throws Exception {
        var server = new ServerSocket(0, 5, InetAddress.getByName("127.0.0.1"));
        var threads = Executors.newCachedThreadPool();
        threads.submit((Callable<Void>) () -> {
            while (true) {
                var socket = server.accept();
                threads.submit(() -> serve(socket));
            }
        });
        var isBroker = new AtomicBoolean(true);
        ControllerNodeProvider provider = () -> new ControllerInformation(
            scala.Option.apply(new Node(isBroker.get() ? 2 : 3000, "127.0.0.1", server.getLocalPort())),
            new ListenerName("PLAINTEXT"), SecurityProtocol.PLAINTEXT, "GSSAPI", isBroker.get());
        var config = new KafkaConfig(Map.of("broker.id", "1", "zookeeper.connect", "unused:2181"), false);
        var channel = new NodeToControllerChannelManagerImpl(
            provider, Time.SYSTEM, new Metrics(), config, "alter-partition", "", Long.MAX_VALUE);
        channel.start();

        send(channel, "first");
        received.tryAcquire(60, TimeUnit.SECONDS);
        isBroker.set(arguments[0].equals("broker"));
        send(channel, "second");

        var names = new ArrayList<String>();
        for (String name; (name = completed.poll(15, TimeUnit.SECONDS)) != null; ) names.add(name);
        System.out.println("completed " + names);
        System.exit(0);
    }
}
JAVA

expect() { # label, the next controller, the requests that complete
  local output
  output=$(java -cp 'libs/*' Channel.java "$2" 2>errors) || { cat errors >&2; fail "the program failed"; }
  echo "$1: $output"
  [ "$output" = "completed [$3]" ] || fail "expected [$3]"
}
expect 'same controller' broker 'first, second'
expect 'other kind of controller' kraft second
