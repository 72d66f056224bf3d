---
# A disabled unit stays stopped after a reboot, when the directories may belong to another program.
- name: Stop and disable the unit
  ansible.builtin.systemd:
    name: "{{ kraft_bridge_unit }}"
    state: stopped
    enabled: false
  when: kraft_bridge_stop_command is falsy
  loop: "{{ kraft_bridge_host_nodes }}"
  loop_control: &each_node
    loop_var: kraft_bridge_node
    label: "{{ kraft_bridge_label }}"

- name: Run the stop command  # noqa: command-instead-of-shell
  ansible.builtin.shell: "{{ kraft_bridge_stop_command }}"
  environment: "{{ kraft_bridge_environment | combine(kraft_bridge_jaas_environment) }}"
  changed_when: true
  when: kraft_bridge_stop_command is truthy
  loop: "{{ kraft_bridge_host_nodes }}"
  loop_control: *each_node
