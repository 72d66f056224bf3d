# A target image that passes the checks, but whose Kafka does not start.
FROM kraft-bridge-test/apache:1
RUN sed -i 's/^exec .*/echo "This image cannot start Kafka" >\&2; exit 3/' /opt/kafka/bin/kafka-server-start.sh
