#!/bin/bash
set -eu
: "${KAFKA_ZOOKEEPER_CONNECT:?is required}"
# A recreated container has a new host name, and therefore a new log directory and a new generated id.
export KAFKA_PORT=${KAFKA_PORT:-9092} KAFKA_BROKER_ID=${KAFKA_BROKER_ID:--1}
export KAFKA_LOG_DIRS=${KAFKA_LOG_DIRS:-/kafka/kafka-logs-$HOSTNAME}
# The published script creates these topics in the background.
unset KAFKA_CREATE_TOPICS
render-properties KAFKA_ "$KAFKA_HOME/config/server.properties"
exec "$KAFKA_HOME/bin/kafka-server-start.sh" "$KAFKA_HOME/config/server.properties"
