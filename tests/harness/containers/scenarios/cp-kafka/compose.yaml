# Three brokers with mutual TLS and ACLs. `create-secrets` writes secrets/ and .env.
x-broker: &broker
  image: kraft-bridge-test/cp-kafka:7.9.0
  restart: unless-stopped
  depends_on:
    zookeeper:
      condition: service_healthy
  healthcheck:
    test: netstat -ltn | grep -q :9092
    interval: 10s
    retries: 30

x-settings: &settings
  KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
  KAFKA_SECURITY_INTER_BROKER_PROTOCOL: SSL
  KAFKA_SSL_CLIENT_AUTH: required
  KAFKA_SSL_KEYSTORE_FILENAME: keystore.p12
  KAFKA_SSL_KEYSTORE_TYPE: PKCS12
  KAFKA_SSL_KEYSTORE_CREDENTIALS: credentials
  KAFKA_SSL_KEY_CREDENTIALS: credentials
  KAFKA_SSL_TRUSTSTORE_FILENAME: truststore.jks
  KAFKA_SSL_TRUSTSTORE_CREDENTIALS: credentials
  KAFKA_AUTHORIZER_CLASS_NAME: kafka.security.authorizer.AclAuthorizer
  KAFKA_SUPER_USERS: User:CN=kafka
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_MIN_INSYNC_REPLICAS: 2
  # One day is enough for the consumers to catch up.
  KAFKA_LOG_RETENTION_HOURS: ${RETENTION_HOURS:-24}
  KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: 2
  KAFKA_TRANSACTION_STATE_LOG_NUM_PARTITIONS: 2
  KAFKA_LOG_CLEANER_DEDUPE_BUFFER_SIZE: 2097152
  KAFKA_HEAP_OPTS: -Xmx320m

services:
  zookeeper:
    image: kraft-bridge-test/zookeeper:1
    restart: unless-stopped
    volumes:
      - zookeeper:/data
    healthcheck:
      test: netstat -ltn | grep -q :2181
      interval: 5s
      retries: 60

  kafka-1:
    <<: *broker
    environment:
      <<: *settings
      KAFKA_BROKER_ID: 1
      KAFKA_ADVERTISED_LISTENERS: SSL://kafka-1:9092
    volumes:
      - kafka-1:/var/lib/kafka/data
      - ./secrets:/etc/kafka/secrets:ro

  kafka-2:
    <<: *broker
    environment:
      <<: *settings
      KAFKA_BROKER_ID: 2
      KAFKA_ADVERTISED_LISTENERS: SSL://kafka-2:9092
    volumes:
      - kafka-2:/var/lib/kafka/data
      - ./secrets:/etc/kafka/secrets:ro

  kafka-3:
    <<: *broker
    environment:
      <<: *settings
      KAFKA_BROKER_ID: 3
      KAFKA_ADVERTISED_LISTENERS: SSL://kafka-3:9092
    volumes:
      - kafka-3:/var/lib/kafka/data
      - ./secrets:/etc/kafka/secrets:ro

  # Two applications that still refer to ZooKeeper after the migration.
  topic-browser:
    image: kraft-bridge-test/pause:1
    depends_on:
      - zookeeper
    environment:
      ZK_HOSTS: zookeeper:2181

  watchdog:
    image: kraft-bridge-test/pause:1
    healthcheck:
      test: echo srvr | nc zookeeper 2181
      interval: 20s
      retries: 15

  clients:
    image: kraft-bridge-test/clients:1
    restart: unless-stopped
    volumes:
      - ./secrets:/secrets:ro
    environment:
      REPLICAS: 3
      CLIENT_PROPERTIES: |
        bootstrap.servers=kafka-1:9092,kafka-2:9092,kafka-3:9092
        security.protocol=SSL
        ssl.keystore.location=/secrets/keystore.p12
        ssl.keystore.password=${STORE_PASSWORD}
        ssl.truststore.location=/secrets/truststore.jks

volumes:
  zookeeper:
  kafka-1:
  kafka-2:
  kafka-3:
