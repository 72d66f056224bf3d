# The broker's entrypoint reads its passwords from a secret and a mount, and writes its PEM files into the settings.
services:
  zookeeper:
    image: kraft-bridge-test/zookeeper:1

  kafka:
    image: kraft-bridge-test/bitnami:1
    restart: unless-stopped
    depends_on:
      - zookeeper
    environment:
      KAFKA_CFG_BROKER_ID: 1
      KAFKA_CFG_ZOOKEEPER_CONNECT: zookeeper:2181
      KAFKA_CFG_OFFSETS_TOPIC_NUM_PARTITIONS: 2
      KAFKA_CFG_LOG_CLEANER_DEDUPE_BUFFER_SIZE: 2097152
      KAFKA_CFG_LISTENERS: SASL_SSL://:9092
      KAFKA_CFG_ADVERTISED_LISTENERS: SASL_SSL://kafka:9092
      KAFKA_CFG_SECURITY_INTER_BROKER_PROTOCOL: SASL_SSL
      KAFKA_CFG_SASL_ENABLED_MECHANISMS: PLAIN
      KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL: PLAIN
      KAFKA_TLS_TYPE: PEM
      KAFKA_INTER_BROKER_USER: broker
      KAFKA_INTER_BROKER_PASSWORD_FILE: /run/secrets/broker
      KAFKA_CLIENT_USERS: client
      KAFKA_CLIENT_PASSWORDS_FILE: /bitnami/kafka/passwords/client
    secrets:
      - broker
    volumes:
      - kafka:/bitnami
      - ./secrets/certs:/bitnami/kafka/config/certs:ro
      - ./secrets/client:/bitnami/kafka/passwords/client:ro
    healthcheck:
      test: netstat -ltn | grep -q :9092
      interval: 5s
      retries: 60

  clients:
    image: kraft-bridge-test/clients:1
    environment:
      REPLICAS: 1
      CLIENT_PROPERTIES: |
        bootstrap.servers=kafka:9092
        security.protocol=SASL_SSL
        ssl.truststore.type=PEM
        ssl.truststore.location=/certs/kafka.truststore.pem
        sasl.mechanism=PLAIN
        sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="client" password="${CLIENT_PASSWORD}";
    volumes:
      - ./secrets/certs:/certs:ro

secrets:
  broker:
    file: secrets/broker

volumes:
  kafka:
