# A second cluster, whose data is on no claim.
apiVersion: v1
kind: Service
metadata: {name: scratch}
spec:
  clusterIP: None
  selector: {app: scratch}
  ports: [{port: 9092}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: scratch}
spec:
  serviceName: scratch
  replicas: 1
  selector:
    matchLabels: {app: scratch}
  template:
    metadata:
      labels: {app: scratch}
    spec:
      containers:
        - name: kafka
          image: kraft-bridge-test/cp-kafka:1
          env:
            - {name: KAFKA_BROKER_ID, value: "0"}
            - {name: KAFKA_ZOOKEEPER_CONNECT, value: "zookeeper:2181/scratch"}
            - {name: KAFKA_ADVERTISED_LISTENERS, value: "PLAINTEXT://scratch-0.scratch:9092"}
          readinessProbe:
            tcpSocket: {port: 9092}
            periodSeconds: 2
          volumeMounts:
            - {name: data, mountPath: /var/lib/kafka/data}
      volumes:
        - {name: data, emptyDir: {}}
