apiVersion: v1
kind: Pod
metadata: {name: clients}
spec:
  containers:
    - name: clients
      image: kraft-bridge-test/clients:1
      env:
        - {name: REPLICAS, value: "2"}
        - {name: CLIENT_PROPERTIES, value: "bootstrap.servers=cp-kafka:9092"}
