#!/bin/bash
# Stands in for Kafka's script, with the same options, variables, defaults and order of JVM arguments.
# shellcheck disable=SC2206
major=@MAJOR@ base=$(dirname "$0")/.. java=${JAVA_HOME:+$JAVA_HOME/bin/}java
name='' logs_gc=false is_daemon=false
: "${LOG_DIR:=$base/logs}" "${KAFKA_HEAP_OPTS:=-Xmx256M}"
: "${KAFKA_JVM_PERFORMANCE_OPTS:=-server -XX:+UseG1GC -XX:MaxGCPauseMillis=20 -XX:InitiatingHeapOccupancyPercent=35 \
-XX:+ExplicitGCInvokesConcurrent -XX:MaxInlineLevel=15 -Djava.awt.headless=true}"

set_class_path() {
  local entries=("$base"/libs/*) IFS=:
  # Confluent's script has no suffix, and lets the JVM expand the wildcard.
  [[ $0 = *.sh ]] || entries=("$base/share/java/kafka/*")
  CLASSPATH=${CLASSPATH:+$CLASSPATH:}${entries[*]}
}

set_jmx_options() {
  local jmx=-Dcom.sun.management.jmxremote
  : "${KAFKA_JMX_OPTS:=$jmx $jmx.authenticate=false $jmx.ssl=false}"
  [[ $JMX_PORT ]] || return
  KAFKA_JMX_OPTS+=" $jmx.port=$JMX_PORT"
  [[ $major -lt 3 || $KAFKA_JMX_OPTS = *$jmx.rmi.port=* ]] || KAFKA_JMX_OPTS+=" $jmx.rmi.port=$JMX_PORT"
}

set_log_options() {
  local default=-Dlog4j.configuration=file:$base/config/tools-log4j.properties
  ((major < 4)) || default=-Dlog4j2.configurationFile=$base/config/tools-log4j2.yaml
  [[ -z $KAFKA_LOG4J_OPTS ]] || mkdir -p "$LOG_DIR"
  log_options="-Dkafka.logs.dir=$LOG_DIR ${KAFKA_LOG4J_OPTS:-$default}"
  if ((major < 4)); then
    # The JVM's environment has the changed value.
    KAFKA_LOG4J_OPTS=$log_options
  elif [[ ${KAFKA_LOG4J_OPTS##* } = *log4j.*.@(properties|xml) ]]; then
    export LOG4J_COMPATIBILITY=true
    echo 'DEPRECATED: the logging configuration is for Log4j 1.x' >&2
  fi
}

gc_log_options() { # file
  if [[ $("$java" -version 2>&1) = *'version "1.'* ]]; then
    echo "-Xloggc:$1" -verbose:gc -XX:+PrintGC{Details,DateStamps,TimeStamps} \
      -XX:{+UseGCLogFileRotation,NumberOfGCLogFiles=10,GCLogFileSize=100M}
  else
    echo "-Xlog:gc*:file=$1:time,tags:filecount=10,filesize=100M"
  fi
}

while true; do
  case ${1:?the main class is missing} in
    -daemon) is_daemon=true ;;
    -loggc) logs_gc=true ;;
    -name) name=$2 && shift ;;
    *) break ;;
  esac
  shift
done
set_class_path
set_jmx_options
set_log_options
if $logs_gc; then : "${KAFKA_GC_LOG_OPTS:=$(gc_log_options "$LOG_DIR/$name-gc.log")}"; fi

command=("$java" $KAFKA_HEAP_OPTS $KAFKA_JVM_PERFORMANCE_OPTS $KAFKA_GC_LOG_OPTS $KAFKA_JMX_OPTS $log_options
  -cp "$CLASSPATH" $KAFKA_OPTS "$@")
$is_daemon || exec "${command[@]}"
nohup "${command[@]}" </dev/null &>"$LOG_DIR/$name.out" &
