  - name: CONTROLLER_JOB-replicas
    rules:
      - alert: KraftBridgeUnderReplicatedPartitions
        expr: kraft_bridge_under_replicated_partitions{job="CONTROLLER_JOB"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Under-replicated partitions: {{ $value }}"
          description: Restart no broker until all replicas are in sync. Run `kraft-bridge status PLAN`.
      - alert: KraftBridgeUnderMinIsrPartitions
        expr: kraft_bridge_under_min_isr_partitions{job="CONTROLLER_JOB"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Partitions below min.insync.replicas: {{ $value }}"
          description: Writes with acks=all fail. Start the brokers that are down.
