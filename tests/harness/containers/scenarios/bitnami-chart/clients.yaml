apiVersion: v1
kind: Pod
metadata: {name: clients}
spec:
  containers:
    - name: clients
      image: kraft-bridge-test/clients:1
      env:
        - {name: REPLICAS, value: "3"}
        - name: USERNAME
          valueFrom:
            secretKeyRef: {name: kafka-client, key: username}
        - name: PASSWORD
          valueFrom:
            secretKeyRef: {name: kafka-jaas, key: client-passwords}
        - name: CLIENT_PROPERTIES
          value: |
            bootstrap.servers=kafka:9092
            security.protocol=SASL_PLAINTEXT
            sasl.mechanism=PLAIN
            sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="$(USERNAME)" password="$(PASSWORD)";
