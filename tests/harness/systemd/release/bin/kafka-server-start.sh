#!/bin/bash
# Stands in for Kafka's script. Confluent's has no suffix, and its configuration is in /etc/kafka.
# shellcheck disable=SC2086
major=@MAJOR@ config=$(dirname "$0")/../config
[[ $0 = *.sh ]] || config=/etc/kafka
logging=-Dlog4j.configuration=file:$config/log4j.properties
((major < 4)) || logging=-Dlog4j2.configurationFile=$config/log4j2.yaml
export KAFKA_LOG4J_OPTS=${KAFKA_LOG4J_OPTS:-$logging} KAFKA_HEAP_OPTS=${KAFKA_HEAP_OPTS:--Xmx1G -Xms1G}
: "${EXTRA_ARGS=-name kafkaServer -loggc}"
if [[ ${1:?the configuration file is missing} = -daemon ]]; then EXTRA_ARGS="$1 $EXTRA_ARGS" && shift; fi
exec "${0/kafka-server-start/kafka-run-class}" $EXTRA_ARGS kafka.Kafka "$@"
