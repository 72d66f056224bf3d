# In the style of bitnami/kafka: uid 1001, which has no name, and directories that the group root can write.
FROM kraft-bridge-test/jars:3.9
COPY . /opt/bitnami/kafka/
RUN cd /opt/bitnami && mkdir -p scripts/kafka kafka/logs /bitnami/kafka/data && mv kafka/*.sh scripts/kafka/ && \
    ln -s /usr/lib/jars/libs kafka/ && ln -s /opt/java . && chmod -R g+w kafka/config kafka/logs /bitnami
ENV JAVA_HOME=/opt/bitnami/java PATH=/opt/bitnami/java/bin:/opt/bitnami/kafka/bin:/usr/bin
USER 1001
ENTRYPOINT ["/opt/bitnami/scripts/kafka/entrypoint.sh"]
CMD ["/opt/bitnami/scripts/kafka/run.sh"]
