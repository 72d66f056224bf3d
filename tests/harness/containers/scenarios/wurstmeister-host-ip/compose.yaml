# The broker advertises a port on the host. All volumes are anonymous.
services:
  zookeeper:
    image: kraft-bridge-test/zookeeper:1

  kafka:
    image: kraft-bridge-test/wurstmeister:1
    restart: unless-stopped
    depends_on:
      - zookeeper
    ports:
      - 9092:9092
    volumes:
      - /opt/kafka_2.13-2.8.2/config
    environment:
      KAFKA_ADVERTISED_HOST_NAME: ${HOST_IP:-10.88.0.1}
      KAFKA_CREATE_TOPICS: audit:1:1
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
      KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: 2
      KAFKA_LOG_CLEANER_DEDUPE_BUFFER_SIZE: 2097152

  clients:
    image: kraft-bridge-test/clients:1
    network_mode: host
    environment:
      REPLICAS: 1
      CLIENT_PROPERTIES: bootstrap.servers=localhost:9092
