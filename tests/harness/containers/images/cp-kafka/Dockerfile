# In the style of confluentinc/cp-kafka: uid 1000, scripts without a suffix in /usr/bin, and no base file.
FROM kraft-bridge-test/jars:3.9
COPY . /etc/confluent/docker/
RUN cd /etc/confluent/docker && for script in bin/*; do mv $script /usr/${script%.sh}; done && \
    mkdir -p /usr/share/java /etc/kafka/secrets /var/lib/kafka/data /var/log/kafka && \
    ln -s /usr/lib/jars/libs /usr/share/java/kafka && cp config/log4j.properties /etc/kafka/ && \
    chown -R 1000:0 /etc/kafka /var/lib/kafka /var/log/kafka
USER appuser
VOLUME /var/lib/kafka/data /etc/kafka/secrets
CMD ["/etc/confluent/docker/run"]
