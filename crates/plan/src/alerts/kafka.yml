  - name: CONTROLLER_JOB-apache-kafka
    rules:
      - alert: KafkaMetadataErrors
        expr: kafka_controller_kafkacontroller_metadataerrorcount{job="CONTROLLER_JOB"} > 0
        labels: {severity: critical}
        annotations:
          summary: "The controller at {{ $labels.instance }} failed to process metadata"
          description: Read that controller's log.
      - alert: KafkaUnderReplicatedPartitions
        expr: sum(kafka_server_replicamanager_underreplicatedpartitions{job="BROKER_JOB"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Under-replicated partitions: {{ $value }}"
          description: Restart no broker until all replicas are in sync. Run `kraft-bridge status PLAN`.
      - alert: KafkaUnderMinIsrPartitions
        expr: sum(kafka_server_replicamanager_underminisrpartitioncount{job="BROKER_JOB"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Partitions below min.insync.replicas: {{ $value }}"
          description: Writes with acks=all fail. Start the brokers that are down.
