---
- name: Check that only root can replace kraft-bridge
  kraft_bridge_file:
    path: "{{ kraft_bridge_binary }}"
    user: "{{ kraft_bridge_user }}"
    executable: true
  vars:
    kraft_bridge_node: "{{ kraft_bridge_host_nodes | first }}"

- name: Install kraft-bridge
  ansible.builtin.copy:
    src: "{{ kraft_bridge_local_binary }}"
    dest: "{{ kraft_bridge_binary }}"
    mode: "0755"
  diff: false
  when: kraft_bridge_install_binary | bool

# Without `string`, Ansible would parse the JSON and pass on Python's notation.
- name: Run the node task
  ansible.builtin.command:
    argv: ["{{ kraft_bridge_binary }}", run-task]
    stdin: "{{ lookup('ansible.builtin.file', kraft_bridge_node.request) | string }}"
  register: kraft_bridge_task
  changed_when: true
  failed_when: false
  no_log: true
  loop: "{{ kraft_bridge_host_nodes }}"
  loop_control: &each_node
    loop_var: kraft_bridge_node
    label: "{{ kraft_bridge_label }}"

# `no_log` hides the request, but also the cause of a failure.
- name: Report the tasks without a response
  ansible.builtin.fail:
    msg: >-
      {% for result in kraft_bridge_failures %}
      {{ kraft_bridge_binary }} run-task failed for node {{ result.kraft_bridge_node.id }}:
      {{ result.stderr | default('') or result.module_stderr | default('') or result.msg | default('no output') }}
      {% endfor %}
  vars:
    kraft_bridge_failures: "{{ kraft_bridge_task.results | rejectattr('rc', 'defined') | list
      + kraft_bridge_task.results | selectattr('rc', 'defined') | rejectattr('rc', 'eq', 0) | list }}"
  when: kraft_bridge_failures is truthy

- name: Store the response on the control host
  ansible.builtin.copy:
    content: "{{ kraft_bridge_task.results[kraft_bridge_index].stdout | string }}"
    dest: "{{ kraft_bridge_node.response }}"
    mode: "0600"
  delegate_to: localhost
  diff: false
  # Unlike the keywords, these variables take precedence over the inventory.
  vars:
    ansible_become: false
    ansible_connection: local
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  loop: "{{ kraft_bridge_host_nodes }}"
  loop_control:
    <<: *each_node
    index_var: kraft_bridge_index
