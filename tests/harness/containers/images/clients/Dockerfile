# Idles until `host client` runs Kafka's Java clients in it.
FROM kraft-bridge-test/jars:3.9
COPY . /opt/clients/
ENV PATH=$PATH:/opt/clients
CMD ["sh", "-c", "trap exit TERM; sleep inf & wait"]
