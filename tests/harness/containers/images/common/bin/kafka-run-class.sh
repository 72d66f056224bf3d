#!/bin/bash
# Stands in for Kafka's script, which the jars lack. It has the same variables, with defaults that use little CPU.
base=$(dirname "$0")/..
shopt -s nullglob
jars=("$base"/{libs,share/java/kafka}/*.jar)
classpath=${CLASSPATH:+$CLASSPATH:}$(IFS=: && echo "${jars[*]}")
options=(-XX:TieredStopAtLevel=1 -XX:-UsePerfData "-Dkafka.logs.dir=${LOG_DIR:=$base/logs}")
[[ ! -e /usr/lib/jars/classes.jsa ]] || options+=(-XX:SharedArchiveFile=/usr/lib/jars/classes.jsa)
if [[ $1 = -loggc ]]; then
  shift
  # As with Kafka's script, the JVM does not start unless it can write to LOG_DIR.
  mkdir -p "$LOG_DIR"
  : "${KAFKA_GC_LOG_OPTS:=-Xlog:gc:file=$LOG_DIR/kafkaServer-gc.log}"
  : "${KAFKA_JMX_OPTS:=$(echo -Dcom.sun.management.jmxremote{=true,.authenticate=false,.ssl=false})}"
fi
set -f
# shellcheck disable=SC2086
exec "${JAVA_HOME:+$JAVA_HOME/bin/}java" ${KAFKA_HEAP_OPTS:--Xmx384m} ${KAFKA_JVM_PERFORMANCE_OPTS:--XX:+UseSerialGC} \
  "${options[@]}" $KAFKA_GC_LOG_OPTS $KAFKA_JMX_OPTS $KAFKA_LOG4J_OPTS -cp "$classpath" $KAFKA_OPTS "$@"
