# In the style of Bitnami's chart 21: a script computes the id, and a pod has no DNS name until it is ready.
apiVersion: v1
kind: Secret
metadata:
  name: kafka-jaas
  labels: {app.kubernetes.io/instance: kafka}
stringData:
  inter-broker-password: made-up-secret-of-brokers
  client-passwords: made-up-secret-of-clients
---
# Only the clients use this Secret.
apiVersion: v1
kind: Secret
metadata:
  name: kafka-client
  labels: {app.kubernetes.io/instance: kafka}
stringData: {username: user}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: kafka
  labels: {app.kubernetes.io/instance: kafka}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: kafka
  labels: {app.kubernetes.io/instance: kafka}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: kafka}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: kafka-scripts
  labels: {app.kubernetes.io/instance: kafka}
data:
  setup.sh: |
    #!/bin/bash
    until echo srvr | nc -w 2 zookeeper 2181 | grep -q Mode; do sleep 1; done
    export KAFKA_CFG_BROKER_ID=${MY_POD_NAME##*-}
    exec /opt/bitnami/scripts/kafka/entrypoint.sh /opt/bitnami/scripts/kafka/run.sh
---
apiVersion: v1
kind: Service
metadata:
  name: kafka
  labels: {app.kubernetes.io/instance: kafka}
spec:
  selector: {app: kafka}
  ports: [{name: client, port: 9092, targetPort: client}]
---
apiVersion: v1
kind: Service
metadata:
  name: kafka-headless
  labels: {app.kubernetes.io/instance: kafka}
spec:
  clusterIP: None
  selector: {app: kafka}
  ports: [{name: client, port: 9092}, {name: internal, port: 9093}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kafka
  labels: {app.kubernetes.io/instance: kafka}
spec:
  serviceName: kafka-headless
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: kafka}
  template:
    metadata:
      labels: {app: kafka, app.kubernetes.io/instance: kafka}
      annotations: {example.com/team: streaming}
    spec:
      serviceAccountName: kafka
      priorityClassName: kraft-bridge-test
      securityContext: {fsGroup: 1001}
      containers:
        - name: kafka
          image: kraft-bridge-test/bitnami:1
          command: [/scripts/setup.sh]
          securityContext: {runAsUser: 1001, runAsNonRoot: true, allowPrivilegeEscalation: false}
          env:
            - name: MY_POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: MY_NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - {name: MY_HOST, value: $(MY_POD_NAME).kafka-headless.$(MY_NAMESPACE).svc.cluster.local}
            - {name: KAFKA_CFG_ZOOKEEPER_CONNECT, value: zookeeper}
            - {name: KAFKA_CFG_LISTENERS, value: "INTERNAL://:9093,CLIENT://:9092"}
            - {name: KAFKA_CFG_ADVERTISED_LISTENERS, value: "INTERNAL://$(MY_HOST):9093,CLIENT://$(MY_HOST):9092"}
            - {name: KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP, value: "INTERNAL:SASL_PLAINTEXT,CLIENT:SASL_PLAINTEXT"}
            - {name: KAFKA_CFG_INTER_BROKER_LISTENER_NAME, value: INTERNAL}
            - {name: KAFKA_CFG_SASL_ENABLED_MECHANISMS, value: PLAIN}
            - {name: KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL, value: PLAIN}
            - {name: KAFKA_INTER_BROKER_USER, value: admin}
            - name: KAFKA_INTER_BROKER_PASSWORD
              valueFrom:
                secretKeyRef: {name: kafka-jaas, key: inter-broker-password}
            - {name: KAFKA_CLIENT_USERS, value: user}
            - name: KAFKA_CLIENT_PASSWORDS
              valueFrom:
                secretKeyRef: {name: kafka-jaas, key: client-passwords}
            - {name: KAFKA_CFG_AUTHORIZER_CLASS_NAME, value: kafka.security.authorizer.AclAuthorizer}
            - {name: KAFKA_CFG_SUPER_USERS, value: "User:admin;User:user"}
            - {name: KAFKA_CFG_DEFAULT_REPLICATION_FACTOR, value: "3"}
            - {name: KAFKA_CFG_MIN_INSYNC_REPLICAS, value: "2"}
            - {name: KAFKA_CFG_OFFSETS_TOPIC_REPLICATION_FACTOR, value: "3"}
            - {name: KAFKA_CFG_OFFSETS_TOPIC_NUM_PARTITIONS, value: "2"}
            - {name: KAFKA_CFG_LOG_CLEANER_DEDUPE_BUFFER_SIZE, value: "2097152"}
            - {name: KAFKA_LOG_RETENTION_HOURS, value: "240"}
            - {name: KAFKA_HEAP_OPTS, value: -Xmx320m}
          ports:
            - {name: client, containerPort: 9092}
            - {name: internal, containerPort: 9093}
          readinessProbe:
            tcpSocket: {port: client}
            periodSeconds: 5
            timeoutSeconds: 5
          livenessProbe:
            tcpSocket: {port: client}
            initialDelaySeconds: 240
            timeoutSeconds: 5
          volumeMounts:
            - {name: data, mountPath: /bitnami/kafka}
            - {name: logs, mountPath: /opt/bitnami/kafka/logs}
            - {name: scripts, mountPath: /scripts/setup.sh, subPath: setup.sh}
      volumes:
        - {name: logs, emptyDir: {}}
        - name: scripts
          configMap: {name: kafka-scripts, defaultMode: 0755}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 1Gi}
