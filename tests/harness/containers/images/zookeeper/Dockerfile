# The ZooKeeper server that Kafka 3.9 includes.
FROM kraft-bridge-test/jars:3.9
COPY zoo.cfg config/log4j.properties /conf/
VOLUME /data
CMD ["java", "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", "-cp", "/conf:/usr/lib/jars/libs/*", \
     "org.apache.zookeeper.server.quorum.QuorumPeerMain", "/conf/zoo.cfg"]
