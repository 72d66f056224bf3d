  - name: CONTROLLER_JOB-quorum
    rules:
      - alert: KafkaControllerDown
        expr: up{job="CONTROLLER_JOB"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The controller at {{ $labels.instance }} cannot be scraped"
          description: Restart no other controller until this one is running.
      - alert: KafkaNoActiveController
        expr: |
          absent(kafka_controller_kafkacontroller_activecontrollercount{job="CONTROLLER_JOB"} == 1)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No controller reports that it is active
          description: An election needs a majority of the voters. Run `kraft-bridge status PLAN`.
      - alert: KafkaOfflinePartitions
        expr: |
          kafka_controller_kafkacontroller_offlinepartitionscount{job="CONTROLLER_JOB"} > 0
          and kafka_controller_kafkacontroller_activecontrollercount == 1UNLESS_ZOOKEEPER
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Partitions without a leader: {{ $value }}"
          description: Start the brokers that are down. `kraft-bridge status PLAN` lists them.
      - alert: KafkaBrokerFenced
        expr: |
          kafka_controller_kafkacontroller_fencedbrokercount{job="CONTROLLER_JOB"} > 0
          and kafka_controller_kafkacontroller_activecontrollercount == 1UNLESS_ZOOKEEPER
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Fenced brokers: {{ $value }}"
          description: Start each broker, or unregister it if it is permanently removed.
