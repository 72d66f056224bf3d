---
- name: Copy the configuration file
  kraft_bridge_file:
    path: "{{ kraft_bridge_config_path }}"
    user: "{{ kraft_bridge_user }}"
    content: "{{ lookup('ansible.builtin.pipe', kraft_bridge_read_command | format(kraft_bridge_node.config | b64encode)) }}"
  loop: "{{ kraft_bridge_host_nodes }}"
  loop_control: &each_node
    loop_var: kraft_bridge_node
    label: "{{ kraft_bridge_label }}"

- name: Copy the JAAS file
  kraft_bridge_file:
    path: "{{ kraft_bridge_zookeeper_jaas_path }}"
    user: "{{ kraft_bridge_user }}"
    content: "{{ lookup('ansible.builtin.pipe', kraft_bridge_read_command | format(kraft_bridge_zookeeper_jaas | b64encode)) }}"
  when: kraft_bridge_needs_jaas
  loop: "{{ kraft_bridge_host_nodes }}"
  loop_control: *each_node

# Configuration management may have enabled one again.
- name: Stop and disable the units of the replaced programs
  ansible.builtin.systemd:
    name: "{{ kraft_bridge_units[kraft_bridge_replaced.1] }}"
    state: stopped
    enabled: false
  vars:
    kraft_bridge_node: "{{ kraft_bridge_replaced.0 }}"
  register: kraft_bridge_stop
  failed_when: kraft_bridge_stop is failed and 'Could not find' not in kraft_bridge_stop.msg
  when:
    - kraft_bridge_start_command is falsy
    - kraft_bridge_units[kraft_bridge_replaced.1] | default(kraft_bridge_unit) != kraft_bridge_unit
  loop: "{{ kraft_bridge_host_nodes | subelements('replaced', skip_missing=true) }}"
  loop_control:
    loop_var: kraft_bridge_replaced
    label: node {{ kraft_bridge_node.id }} {{ kraft_bridge_replaced.1 }}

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
