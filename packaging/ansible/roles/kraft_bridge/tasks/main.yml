---
- name: Evaluate the variables for each program on this host
  ansible.builtin.set_fact:
    kraft_bridge_matches: "{{ kraft_bridge_matches | default([]) + [kraft_bridge_match] }}"
  vars:
    # An INI inventory can give the ids as a list, a number or a string.
    kraft_bridge_has_id: "{{ kraft_bridge_node.id | string in kraft_bridge_node_ids | default([]) | string | regex_findall('[0-9]+') }}"
    kraft_bridge_match: >-
      {{ {'index': kraft_bridge_index,
      'host': inventory_hostname,
      'has_id': kraft_bridge_has_id | bool,
      'user': kraft_bridge_user | string,
      'unit': '' if kraft_bridge_start_command else kraft_bridge_units[kraft_bridge_node.program] | default(''),
      'config_path': kraft_bridge_config_paths[kraft_bridge_node.program] | default(''),
      'jaas_path': kraft_bridge_zookeeper_jaas_path,
      'checks_unit_paths': kraft_bridge_check_unit_paths | bool,
      'start_command': kraft_bridge_start_command | default('', true) | string,
      'stop_command': kraft_bridge_stop_command | default('', true) | string,
      'check_command': kraft_bridge_check_command | default('', true) | string,
      'release_check_command': kraft_bridge_release_check_command | default('', true) | string,
      'binary': kraft_bridge_binary if kraft_bridge_node.program == 'kraft-bridge' and kraft_bridge_install_binary | bool else none} }}
  when: kraft_bridge_has_id | bool or kraft_bridge_node.host in [inventory_hostname, ansible_host | default('')]
  loop: "{{ kraft_bridge_nodes }}"
  loop_control:
    loop_var: kraft_bridge_node
    index_var: kraft_bridge_index
    label: node {{ kraft_bridge_node.id }} {{ kraft_bridge_node.program }}

- name: Store them on the control host
  ansible.builtin.copy:
    content: "{{ ansible_play_hosts | map('extract', hostvars, 'kraft_bridge_matches') | select('defined') | flatten | to_json }}"
    dest: "{{ playbook_dir }}/output.json"
    mode: "0600"
  when: inventory_hostname == ansible_play_hosts | first
  delegate_to: localhost
  diff: false
  # Unlike the keywords, these variables take precedence over the inventory.
  vars:
    ansible_become: false
    ansible_connection: local
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
