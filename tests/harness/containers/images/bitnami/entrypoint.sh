#!/bin/bash
set -eu
[[ $* = */run.sh ]] || exec "$@"
export KAFKA_HOME=/opt/bitnami/kafka KAFKA_CFG_LOG_DIRS=${KAFKA_CFG_LOG_DIRS:-/bitnami/kafka/data}
# Bitnami's own settings also end up in the file.
export KAFKA_CFG_TLS_TYPE=JKS KAFKA_CFG_MAX_REQUEST_SIZE=1048576
# An alias overrides the variable with the full prefix.
for alias in KAFKA_{BROKER_ID,ZOOKEEPER_CONNECT,NUM_PARTITIONS,LOG_RETENTION_HOURS}; do
  [[ ! ${!alias-} ]] || export "${alias/_/_CFG_}=${!alias}"
done
for name in KAFKA_{CLIENT_PASSWORDS,INTER_BROKER_PASSWORD}; do
  file=${name}_FILE
  [[ ! ${!file-} ]] || declare "$name=$(<"${!file}")"
done
# Each PEM file becomes a setting that continues over several lines, and ends with a space.
inline() { printf '\n%s=%s \n' "$1" "$(sed '$!s/$/\\n\\/' "/bitnami/kafka/config/certs/$2")"; }
[[ ${KAFKA_TLS_TYPE-} != PEM ]] || {
  printf '\nssl.%s.type=PEM' keystore truststore
  inline ssl.keystore.key kafka.keystore.key
  inline ssl.keystore.certificate.chain kafka.keystore.pem
  inline ssl.truststore.certificates kafka.truststore.pem
} >>$KAFKA_HOME/config/server.properties
render-properties KAFKA_CFG_ $KAFKA_HOME/config/server.properties
# This file is on no volume.
[[ ! ${KAFKA_INTER_BROKER_USER-} ]] || cat >$KAFKA_HOME/config/kafka_jaas.conf <<E
KafkaServer {
  org.apache.kafka.common.security.plain.PlainLoginModule required
  username="$KAFKA_INTER_BROKER_USER"
  password="$KAFKA_INTER_BROKER_PASSWORD"
  user_$KAFKA_INTER_BROKER_USER="$KAFKA_INTER_BROKER_PASSWORD"
  user_$KAFKA_CLIENT_USERS="$KAFKA_CLIENT_PASSWORDS";
};
E
exec "$@"
