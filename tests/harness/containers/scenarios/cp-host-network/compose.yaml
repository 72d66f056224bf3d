# All services share the host's network, so no name leads to any of them.
x-broker: &broker
  image: kraft-bridge-test/cp-kafka:7.9.0
  network_mode: host
  restart: unless-stopped
  depends_on:
    - zookeeper

x-settings: &settings
  KAFKA_ZOOKEEPER_CONNECT: localhost:2181
  KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 2
  KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: 2
  KAFKA_LOG_CLEANER_DEDUPE_BUFFER_SIZE: 2097152
  KAFKA_HEAP_OPTS: -Xmx320m

services:
  zookeeper:
    image: kraft-bridge-test/zookeeper:1
    network_mode: host

  kafka-1:
    <<: *broker
    environment:
      <<: *settings
      KAFKA_BROKER_ID: 1
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://localhost:9092

  kafka-2:
    <<: *broker
    environment:
      <<: *settings
      KAFKA_BROKER_ID: 2
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://localhost:9094

  clients:
    image: kraft-bridge-test/clients:1
    network_mode: host
    environment:
      REPLICAS: 2
      CLIENT_PROPERTIES: bootstrap.servers=localhost:9092,localhost:9094
