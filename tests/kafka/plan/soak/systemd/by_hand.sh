# The steps of Apache Kafka's own procedure on a host. $address is the controller's.
set -eu
broker=/opt/kafka/config/server.properties controller=/etc/kafka/quorum.properties
standard_authorizer=s/kafka.security.authorizer.Acl/org.apache.kafka.metadata.authorizer.Standard/

restart_in_migration_mode() {
  sed -i 's/^listener.security.protocol.map=/&QUORUM:SASL_PLAINTEXT,/' $broker
  cat >>$broker <<END
zookeeper.metadata.migration.enable=true
controller.quorum.voters=100@$address:9193
controller.listener.names=QUORUM
sasl.mechanism.controller.protocol=PLAIN
listener.name.quorum.sasl.enabled.mechanisms=PLAIN
listener.name.quorum.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
username="broker" password="made-up-secret" user_broker="made-up-secret";
END
  systemctl restart kafka
}

restart_in_kraft_mode() {
  sed -i "/^zookeeper/d; /^inter.broker.protocol/d; s/^broker.id=/node.id=/; $standard_authorizer" $broker
  echo process.roles=broker >>$broker
  systemctl restart kafka
}

start_controller() {
  sed -E "/^(broker\.(id|rack)|(advertised\.)?listeners|log\.dirs)=/d; $standard_authorizer" $broker >$controller
  printf '%s\n' process.roles=controller node.id=100 "listeners=QUORUM://$address:9193" log.dirs=/var/lib/quorum >>$controller
  /opt/kafka/bin/kafka-storage.sh format --config $controller \
    --cluster-id="$(sed -n s/^cluster.id=//p /var/lib/kafka/data/meta.properties)"
  mkdir /var/log/quorum
  chown -R kafka: /var/lib/quorum /var/log/quorum
  cat >/etc/systemd/system/quorum.service <<END
[Unit]
Requires=zookeeper.service

[Service]
User=kafka
Environment=LOG_DIR=/var/log/quorum KAFKA_HEAP_OPTS=-Xmx300m
Environment="KAFKA_OPTS=-XX:TieredStopAtLevel=1 -Djava.security.auth.login.config=/etc/kafka/jaas.conf"
ExecStart=/opt/kafka/bin/kafka-server-start.sh $controller
ExecStop=/opt/kafka/bin/kafka-server-stop.sh

[Install]
WantedBy=multi-user.target
END
  systemctl enable --now quorum
  systemctl add-wants kafka.service quorum
}
