#!/usr/bin/env bash
# Apache Kafka 3.9.2 and 4.3.1: deleting one user's SCRAM credential can drop other users' credentials from the metadata image.
#
# Four records are replayed into an empty image: create alice, create bob, create a third user, delete the third user. If one
# `ScramDelta` contains all four, the result depends on the third user's name. With a name that precedes the others in the
# delta's hash map, alice and bob are missing from the image, and no error is raised.
#
# Controls: the same records with one delta each, and one delta with another name, keep alice and bob.
#
# Output seen, for each version:
#   one delta, temp deleted: []
#   one delta per record, temp deleted: [alice, bob]
#   one delta, guest deleted: [alice, bob]
#
# Exits 0 while Kafka behaves as described. Needs JDK 17 or later and Maven.
set -euo pipefail

fail() { echo "FAILED: $*" >&2; exit 1; }
for tool in java javac mvn; do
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
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-metadata</artifactId><version>${kafka}</version></dependency>
  </dependencies>
</project>
XML

cat >Replay.java <<'JAVA'
import java.util.*;
import org.apache.kafka.clients.admin.ScramMechanism;
import org.apache.kafka.common.metadata.*;
import org.apache.kafka.image.*;

public class Replay {
    static final ScramMechanism MECHANISM = ScramMechanism.SCRAM_SHA_256;

    public static void main(String[] args) {
        System.out.println("one delta, temp deleted: " + remainingUsers("temp", false));
        System.out.println("one delta per record, temp deleted: " + remainingUsers("temp", true));
        System.out.println("one delta, guest deleted: " + remainingUsers("guest", false));
    }

    static Set<String> remainingUsers(String deleted, boolean deltaPerRecord) {
        ScramDelta delta = new ScramDelta(ScramImage.EMPTY);
        for (String user : List.of("alice", "bob", deleted)) {
            delta.replay(new UserScramCredentialRecord().setName(user).setMechanism(MECHANISM.type()).setIterations(4096)
                    .setSalt(new byte[16]).setStoredKey(new byte[32]).setServerKey(new byte[32]));
            if (deltaPerRecord) delta = new ScramDelta(delta.apply());
        }
        delta.replay(new RemoveUserScramCredentialRecord().setName(deleted).setMechanism(MECHANISM.type()));
        return new TreeSet<>(delta.apply().mechanisms().getOrDefault(MECHANISM, Map.of()).keySet());
    }
}
JAVA

for version in 3.9.2 4.3.1; do
  mvn -q -B dependency:copy-dependencies -Dkafka="$version" -DincludeScope=runtime -DoutputDirectory="$version" >&2
  echo "Kafka $version"
  java -Xmx128m -cp "$version/*" Replay.java | tee report
  diff - report <<'EXPECTED' || fail "Kafka $version does not behave as described"
one delta, temp deleted: []
one delta per record, temp deleted: [alice, bob]
one delta, guest deleted: [alice, bob]
EXPECTED
done
