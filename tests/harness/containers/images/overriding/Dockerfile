# A target image whose entrypoint overrides a setting.
FROM kraft-bridge-test/apache:1
RUN sed -i '2i export KAFKA_NUM_PARTITIONS=7' /etc/kafka/docker/run
