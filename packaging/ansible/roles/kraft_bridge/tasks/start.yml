---
- name: Copy the configuration file
  ansible.builtin.copy:
    src: "{{ kraft_bridge_node.config }}"
    dest: "{{ kraft_bridge_config_path }}"
    owner: "{{ kraft_bridge_user }}"
    mode: "0600"
    backup: true
    follow: true
  diff: false
  loop: "{{ kraft_bridge_host_nodes }}"
  loop_control: &each_node
    loop_var: kraft_bridge_node
    label: "{{ kraft_bridge_label }}"

- name: Copy the JAAS file
  ansible.builtin.copy:
    src: "{{ kraft_bridge_zookeeper_jaas }}"
    dest: "{{ kraft_bridge_zookeeper_jaas_path }}"
    owner: "{{ kraft_bridge_user }}"
    mode: "0600"
    backup: true
    follow: true
  diff: false
  when: kraft_bridge_needs_jaas
  loop: "{{ kraft_bridge_host_nodes }}"
  loop_control: *each_node

# Configuration management may have enabled it again. On a controller's host, it can belong to another node.
- name: Stop and disable the broker's old unit
  ansible.builtin.systemd:
    name: "{{ kraft_bridge_units['kafka-old'] }}"
    state: stopped
    enabled: false
  register: kraft_bridge_old_unit
  failed_when: kraft_bridge_old_unit is failed and 'Could not find' not in kraft_bridge_old_unit.msg
  when:
    - kraft_bridge_start_command is falsy and kraft_bridge_node.is_broker | default(false)
    - kraft_bridge_units['kafka-old'] | default(kraft_bridge_unit) != kraft_bridge_unit
  loop: "{{ kraft_bridge_host_nodes }}"
  loop_control: *each_node

- name: Enable and start the unit
  ansible.builtin.systemd:
    name: "{{ kraft_bridge_unit }}"
    state: started
    enabled: true
  when: kraft_bridge_start_command is falsy
  loop: "{{ kraft_bridge_host_nodes }}"
  loop_control: *each_node

- name: Run the start command  # noqa: command-instead-of-shell
  ansible.builtin.shell: "{{ kraft_bridge_start_command }}"
  environment: "{{ kraft_bridge_environment | combine(kraft_bridge_jaas_environment) }}"
  changed_when: true
  when: kraft_bridge_start_command is truthy
  loop: "{{ kraft_bridge_host_nodes }}"
  loop_control: *each_node
