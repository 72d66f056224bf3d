---
# The cluster can be down while an action runs, so each action has as few tasks as possible.
- name: Include the tasks of the action
  ansible.builtin.include_tasks: "{{ kraft_bridge_action }}.yml"
  # These are evaluated for the `kraft_bridge_node` of each loop.
  vars:
    kraft_bridge_label: node {{ kraft_bridge_node.id }} {{ kraft_bridge_node.program | default('task') }}
    kraft_bridge_unit: "{{ kraft_bridge_units[kraft_bridge_node.program] }}"
    kraft_bridge_config_path: "{{ kraft_bridge_config_paths[kraft_bridge_node.program] }}"
    kraft_bridge_needs_jaas: "{{ kraft_bridge_node.program == 'kraft-bridge' and kraft_bridge_zookeeper_jaas is truthy }}"
    kraft_bridge_environment:
      KRAFT_BRIDGE_CONFIG: "{{ kraft_bridge_config_path }}"
      KRAFT_BRIDGE_PROGRAM: "{{ kraft_bridge_node.program }}"
      KRAFT_BRIDGE_RELEASE: "{{ kraft_bridge_node.release | default('', true) }}"
      KRAFT_BRIDGE_HOST: "{{ kraft_bridge_node.host }}"
    kraft_bridge_jaas_environment: >-
      {{ {'KRAFT_BRIDGE_ZOOKEEPER_JAAS': kraft_bridge_zookeeper_jaas_path} if kraft_bridge_needs_jaas else {} }}
    # The `file` lookup requires UTF-8, but Kafka reads ISO 8859-1. The path is encoded, because a lookup evaluates templates.
    kraft_bridge_read_command: base64 -w0 <"$(echo %s | base64 -d)"
