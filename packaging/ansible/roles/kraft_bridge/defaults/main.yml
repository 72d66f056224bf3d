---
# Override these variables in the inventory. If nodes share a host, use `kraft_bridge_node.id` in the units, the
# paths and the commands.

# The user that runs Kafka. It owns the new files.
kraft_bridge_user: kafka

# The systemd unit of each program. Only the programs that the plan uses are required.
kraft_bridge_units:
  kafka-old: kafka
  kafka-bridge: kafka-bridge
  kafka-new: kafka-new
  kraft-bridge: kraft-bridge
  kafka-revert: kafka-revert

# The configuration file that each program reads.
kraft_bridge_config_paths:
  kafka-old: /etc/kafka/server.properties
  kafka-bridge: /etc/kafka/kafka-bridge.properties
  kafka-new: /etc/kafka/kafka-new.properties
  kraft-bridge: /etc/kafka/controller.properties
  kafka-revert: /etc/kafka/kafka-revert.properties

# A shell command that succeeds only if the program kafka-revert is the Kafka release $KRAFT_BRIDGE_RELEASE.
kraft_bridge_release_check_command: ls /opt/kafka-revert/libs/kafka-clients-"$KRAFT_BRIDGE_RELEASE".*jar

# The file that `kraft-bridge serve` reads as --zookeeper-jaas, if the plan has one.
kraft_bridge_zookeeper_jaas_path: /etc/kafka/zookeeper-jaas.conf

# Whether each unit must contain the paths above. Set it to false if a wrapper script passes them.
kraft_bridge_check_unit_paths: true

# Shell commands to use instead of systemd. Set both or neither.
kraft_bridge_start_command: ""
kraft_bridge_stop_command: ""

# A shell command that succeeds only if $KRAFT_BRIDGE_PROGRAM can start. It must change nothing.
kraft_bridge_check_command: ""

# The program of a kraft-bridge controller, and whether this build is copied there before such a controller starts.
kraft_bridge_binary: /usr/local/bin/kraft-bridge
kraft_bridge_install_binary: true
