# Adds a broker whose data is on no volume.
services:
  scratch:
    image: kraft-bridge-test/wurstmeister:1
    environment:
      KAFKA_ADVERTISED_HOST_NAME: scratch
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
      KAFKA_LOG_DIRS: /tmp/kafka-logs
    # The controller connects once the broker is registered.
    healthcheck:
      test: netstat -tn | grep -q ":9092 .*ESTABLISHED"
      interval: 3s
      retries: 100
