# The broker extends a service in another file. Its entrypoint writes a JAAS file, with one password from .env.
services:
  zookeeper:
    image: kraft-bridge-test/zookeeper:1

  kafka:
    extends:
      file: base.yaml
      service: kafka
    environment:
      KAFKA_CFG_BROKER_ID: 1
      KAFKA_CFG_LISTENERS: SASL_PLAINTEXT://:9092
      KAFKA_CFG_ADVERTISED_LISTENERS: SASL_PLAINTEXT://kafka:9092
      KAFKA_CFG_SECURITY_INTER_BROKER_PROTOCOL: SASL_PLAINTEXT
      KAFKA_CFG_SASL_ENABLED_MECHANISMS: PLAIN
      KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL: PLAIN
      KAFKA_INTER_BROKER_USER: broker
      KAFKA_INTER_BROKER_PASSWORD: tracked-password
      KAFKA_CLIENT_USERS: client
      KAFKA_CLIENT_PASSWORDS: ${CLIENT_PASSWORD}
    volumes:
      - kafka:/bitnami

  # Like ClickHouse, it has ZooKeeper's address in a file of its own.
  database:
    image: kraft-bridge-test/pause:1
    depends_on:
      - zookeeper

  clients:
    image: kraft-bridge-test/clients:1
    environment:
      REPLICAS: 1
      CLIENT_PROPERTIES: |
        bootstrap.servers=kafka:9092
        security.protocol=SASL_PLAINTEXT
        sasl.mechanism=PLAIN
        sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="client" password="${CLIENT_PASSWORD}";

volumes:
  kafka:
