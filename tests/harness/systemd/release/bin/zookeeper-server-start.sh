#!/bin/bash
# Stands in for Kafka's script. Confluent's has no suffix, and its configuration is in /etc/kafka.
config=$(dirname "$0")/../config
[[ $0 = *.sh ]] || config=/etc/kafka
export KAFKA_LOG4J_OPTS=${KAFKA_LOG4J_OPTS:--Dlog4j.configuration=file:$config/log4j.properties}
exec "${0/zookeeper-server-start/kafka-run-class}" -name zookeeper -loggc \
  org.apache.zookeeper.server.quorum.QuorumPeerMain "$@"
