  - name: CONTROLLER_JOB-migration
    rules:
      - alert: KraftBridgeShadowCopyPaused
        expr: kraft_bridge_shadow_copy_current{job="CONTROLLER_JOB"} == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The controllers are not updating their copy of ZooKeeper
          description: Restart no broker. `kraft-bridge status PLAN` lists the blockers.
      # The lag is rarely 0 on a busy cluster, so this compares it with the records of the last minute.
      - alert: KraftBridgeDualWriteLagging
        expr: |
          kafka_controller_kafkacontroller_zkwritebehindlag{job="CONTROLLER_JOB"}
          > clamp_min(delta(kafka_server_raftmetrics_high_watermark[1m]), 0)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: ZooKeeper is more than a minute behind the metadata log
          description: A rollback is not possible until it has caught up. Check the ZooKeeper ensemble.
      - alert: KraftBridgeParityNotEstablished
        expr: kraft_bridge_parity_established{job="CONTROLLER_JOB"} == 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: No recent check has found ZooKeeper and KRaft equal
          description: A rollback could lose metadata. Run `kraft-bridge verify PLAN`.
      - alert: KraftBridgeDirectWrite
        expr: kraft_bridge_direct_writes_unresolved{job="CONTROLLER_JOB"} > 0
        labels: {severity: warning}
        annotations:
          summary: The controller has reverted a change that a tool made in ZooKeeper
          description: The tool has reported success. `kraft-bridge status PLAN` prints the command that repeats the change.
      # Brokers in KRaft mode are a normal step: `rollback PLAN` restarts them in migration mode.
      - alert: KraftBridgeRollbackBlocked
        expr: kraft_bridge_rollback_blockers{job="CONTROLLER_JOB", code!="kraft-mode-brokers"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A rollback is blocked by {{ $labels.code }}"
          description: Run `kraft-bridge rollback PLAN`, which changes nothing, to see the fix.
