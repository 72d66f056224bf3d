# In the style of confluentinc/cp-kafka 8: the layout of version 7, but KRaft only.
FROM kraft-bridge-test/jars:newest
COPY . /etc/confluent/docker/
RUN cd /etc/confluent/docker && for script in bin/*; do mv $script /usr/${script%.sh}; done && \
    mkdir -p /usr/share/java /etc/kafka/secrets /var/lib/kafka/data /var/log/kafka && \
    ln -s /usr/lib/jars/libs /usr/share/java/kafka && cp config/log4j.properties /etc/kafka/ && \
    chown -R 1000:0 /etc/kafka /var/lib/kafka /var/log/kafka && chmod -R g+w /etc/kafka /var/lib/kafka /var/log/kafka
RUN mkdir -m 1777 /var/tmp
# A controller fails on the empty list, unless its service unsets the variable.
ENV CLUSTER_ID="" KAFKA_ADVERTISED_LISTENERS=""
USER appuser
VOLUME /var/lib/kafka/data /etc/kafka/secrets
CMD ["/etc/confluent/docker/run"]
