# In the style of apache/kafka: uid 1000, which owns the installation, and three volumes.
FROM kraft-bridge-test/jars:newest
COPY . /opt/kafka/
RUN mkdir -p /etc/kafka/docker /etc/kafka/secrets /var/lib/kafka/data /mnt/shared/config && \
    cp /opt/kafka/config/log4j.properties /etc/kafka/docker/ && \
    mv /opt/kafka/run /etc/kafka/docker/ && chown -R 1000:1000 /opt/kafka /mnt/shared/config && \
    chown -R 1000:0 /etc/kafka /var/lib/kafka && chmod -R g+w /etc/kafka /var/lib/kafka && ln -s /usr/lib/jars/libs /opt/kafka/
RUN mkdir -m 1777 /var/tmp
ENV JAVA_HOME=/opt/java
# The entrypoint renders this variable like a setting.
ENV KAFKA_URL=https://example.invalid/kafka.tgz
USER appuser
VOLUME /etc/kafka/secrets /var/lib/kafka/data /mnt/shared/config
CMD ["/etc/kafka/docker/run"]
