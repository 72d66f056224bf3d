#!/bin/bash
set -eu
jaas=$KAFKA_HOME/config/kafka_jaas.conf
[[ ! -e $jaas ]] || export KAFKA_OPTS="${KAFKA_OPTS-} -Djava.security.auth.login.config=$jaas"
exec "$KAFKA_HOME/bin/kafka-server-start.sh" "$KAFKA_HOME/config/server.properties"
