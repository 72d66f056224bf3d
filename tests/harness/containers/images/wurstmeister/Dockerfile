# In the style of wurstmeister/kafka: root, and a volume at a path that no other image declares.
FROM kraft-bridge-test/jars:2.8
COPY . /opt/kafka_2.13-2.8.2/
RUN ln -s /opt/kafka_2.13-2.8.2 /opt/kafka && ln -s /usr/lib/jars/libs /opt/kafka/ && mv /opt/kafka/start-kafka.sh /usr/bin/
ENV KAFKA_VERSION=2.8.2 KAFKA_HOME=/opt/kafka PATH=$PATH:/opt/kafka/bin
VOLUME /kafka
CMD ["start-kafka.sh"]
