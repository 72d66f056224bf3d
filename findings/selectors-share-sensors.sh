#!/usr/bin/env bash
# Apache Kafka 3.9.2: closing a network Selector also removes the metrics of another Selector that has the same tags,
# although the two have different metric groups.
#
# The name of a sensor contains the tags but not the group. A broker in ZooKeeper mode gives all of its channels to the
# controller the same tag. After a rollback, the thread of one such channel has died on a duplicate metric, and the
# broker changed no ISR until its restart. `apply` and `rollback` restart such a broker.
#
# Control: the same Selectors with different tags.
#
# Output seen:
#   same tags: second selector has connection-creation-total: true before, false after closing the first
#   different tags: second selector has connection-creation-total: true before, true after closing the first
#
# Exits 0 while Kafka behaves as described. Needs JDK 17 or later and Maven.
set -euo pipefail

fail() { echo "FAILED: $*" >&2; exit 1; }
for tool in java mvn; do
  command -v "$tool" >/dev/null || fail "$tool is missing"
done

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

for artifact in org.apache.kafka:kafka-clients:3.9.2 org.slf4j:slf4j-{api,nop}:1.7.36; do
  mvn -q -B dependency:copy -Dartifact="$artifact" -DoutputDirectory=libs >&2
done

cat >Sensors.java <<'JAVA'
import java.util.Map;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.network.PlaintextChannelBuilder;
import org.apache.kafka.common.network.Selector;
import org.apache.kafka.common.utils.LogContext;
import org.apache.kafka.common.utils.Time;

public class Sensors {
    static final String METRIC = "connection-creation-total";

    static Selector open(Metrics metrics, String group, String tag) {
        var channels = new PlaintextChannelBuilder(null);
        return new Selector(-1, -1L, metrics, Time.SYSTEM, group, Map.of("BrokerId", tag), false, channels, new LogContext());
    }

    static boolean secondHasMetric(Metrics metrics) {
        return metrics.metrics().keySet().stream().anyMatch(it -> it.group().equals("second-metrics") && it.name().equals(METRIC));
    }

    public static void main(String[] arguments) {
        try (var metrics = new Metrics()) {
            var first = open(metrics, "first", "1");
            try (var second = open(metrics, "second", arguments[0])) {
                boolean before = secondHasMetric(metrics);
                first.close();
                System.out.printf("second selector has %s: %b before, %b after closing the first%n", METRIC, before, secondHasMetric(metrics));
            }
        }
    }
}
JAVA

expect() { # label, tag of the second selector, whether it keeps its metric
  local output
  output=$(java -cp 'libs/*' Sensors.java "$2")
  echo "$1: $output"
  [[ $output == *"true before, $3 after"* ]] || fail "expected $3"
}
expect 'same tags' 1 false
expect 'different tags' 2 true
