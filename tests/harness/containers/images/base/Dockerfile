# The jars of one Kafka release. Each image links to them from its own path.
FROM kraft-bridge-test/runtime:1
COPY . /usr/lib/jars/
RUN /usr/lib/jars/archive-classes
