services:
  kafka:
    image: kraft-bridge-test/bitnami:1
    restart: unless-stopped
    depends_on:
      - zookeeper
    environment:
      KAFKA_CFG_ZOOKEEPER_CONNECT: zookeeper:2181
      KAFKA_CFG_OFFSETS_TOPIC_NUM_PARTITIONS: 2
      KAFKA_CFG_LOG_CLEANER_DEDUPE_BUFFER_SIZE: 2097152
    healthcheck:
      test: netstat -ltn | grep -q :9092
      interval: 5s
      retries: 60
