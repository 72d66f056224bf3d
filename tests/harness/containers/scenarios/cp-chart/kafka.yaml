# In the style of cp-helm-charts: the pods start in order and have no probes, and the command computes the id.
apiVersion: v1
kind: Service
metadata: {name: cp-kafka}
spec:
  selector: {app: cp-kafka}
  ports: [{name: broker, port: 9092}]
---
apiVersion: v1
kind: Service
metadata: {name: cp-kafka-headless}
spec:
  clusterIP: None
  selector: {app: cp-kafka}
  ports: [{name: broker, port: 9092}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: cp-kafka}
spec:
  serviceName: cp-kafka-headless
  replicas: 2
  podManagementPolicy: OrderedReady
  selector:
    matchLabels: {app: cp-kafka}
  template:
    metadata:
      labels: {app: cp-kafka}
    spec:
      securityContext: {runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000}
      containers:
        # A sidecar that ignores SIGTERM.
        - {name: exporter, image: "kraft-bridge-test/pause:1", command: [sleep, 1d]}
        - name: cp-kafka-broker
          image: kraft-bridge-test/cp-kafka:1
          command:
            - bash
            - -ec
            - |
              export KAFKA_BROKER_ID=${HOSTNAME##*-}
              racks=(east west)
              export KAFKA_BROKER_RACK=${racks[KAFKA_BROKER_ID]}
              export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://$HOSTNAME.cp-kafka-headless.$POD_NAMESPACE:9092
              exec /etc/confluent/docker/run
          env:
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - {name: KAFKA_ZOOKEEPER_CONNECT, value: "zookeeper:2181"}
            - {name: KAFKA_LOG_DIRS, value: /opt/kafka/data-0/logs}
            - {name: KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR, value: "2"}
            - {name: KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS, value: "2"}
            - {name: KAFKA_LOG_CLEANER_DEDUPE_BUFFER_SIZE, value: "2097152"}
            - {name: KAFKA_HEAP_OPTS, value: -Xmx320m}
          ports:
            - {name: kafka, containerPort: 9092}
          volumeMounts:
            - {name: datadir-0, mountPath: /opt/kafka/data-0}
  volumeClaimTemplates:
    - metadata: {name: datadir-0}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 1Gi}
