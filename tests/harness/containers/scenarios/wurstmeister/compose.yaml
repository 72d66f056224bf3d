# The broker has a generated id, and its data is in an anonymous volume, below the container's host name.
services:
  zookeeper:
    image: kraft-bridge-test/zookeeper:1
    restart: unless-stopped
    volumes:
      - zookeeper:/data

  kafka:
    image: kraft-bridge-test/wurstmeister:1
    restart: unless-stopped
    depends_on:
      - zookeeper
    environment:
      KAFKA_ADVERTISED_HOST_NAME: kafka
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
      KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: 2
      KAFKA_LOG_CLEANER_DEDUPE_BUFFER_SIZE: 2097152

  clients:
    image: kraft-bridge-test/clients:1
    restart: unless-stopped
    environment:
      REPLICAS: 1
      CLIENT_PROPERTIES: bootstrap.servers=kafka:9092

volumes:
  zookeeper:
