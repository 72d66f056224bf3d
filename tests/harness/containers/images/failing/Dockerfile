# A target image whose entrypoint works on a scratch volume, but exits on the data of broker 1 or 1001.
FROM kraft-bridge-test/apache:1
RUN sed -i '2i if grep -Eqsx "node.id=(1|1001)" $KAFKA_LOG_DIRS/meta.properties; then echo "The entrypoint has failed"; exit 3; fi' \
    /etc/kafka/docker/run
