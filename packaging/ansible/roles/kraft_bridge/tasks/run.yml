---
# A migration or a revert has a node task before the outage, so a mistake that is found here costs no downtime.
- name: Check what stop and start require
  when: kraft_bridge_host_nodes | selectattr('programs', 'defined') | map(attribute='programs') | flatten is truthy
  vars:
    kraft_bridge_launches: >-
      {%- set launches = [] -%}
      {%- for node, program in kraft_bridge_host_nodes | subelements('programs', skip_missing=true) -%}
      {%-   set _ = launches.append({'id': node.id, 'host': node.host, 'program': program, 'release': node.release | default('', true)}) -%}
      {%- endfor -%}
      {{ launches }}
    kraft_bridge_paths: "{{ [kraft_bridge_config_path] + ([kraft_bridge_zookeeper_jaas_path] if kraft_bridge_needs_jaas else []) }}"
  block:
    - name: Check the variables
      ansible.builtin.assert:
        that:
          - kraft_bridge_node.program in kraft_bridge_config_paths
          - kraft_bridge_node.program in kraft_bridge_units or kraft_bridge_start_command is truthy
          - (kraft_bridge_start_command is truthy) == (kraft_bridge_stop_command is truthy)
        fail_msg: >-
          Node {{ kraft_bridge_node.id }} cannot run {{ kraft_bridge_node.program }}. Add that program to kraft_bridge_config_paths.
          Then either add it to kraft_bridge_units, or set both kraft_bridge_start_command and kraft_bridge_stop_command.
        quiet: true
      loop: "{{ kraft_bridge_launches }}"
      loop_control: &each_node
        loop_var: kraft_bridge_node
        label: "{{ kraft_bridge_label }}"

    - name: Evaluate the variables for each node
      ansible.builtin.set_fact:
        kraft_bridge_used_units: "{{ kraft_bridge_used_units | default([]) + ([] if kraft_bridge_start_command else [kraft_bridge_unit]) }}"
        kraft_bridge_used_paths: "{{ kraft_bridge_used_paths | default([]) | union([[kraft_bridge_node.id, kraft_bridge_config_path]]) }}"
      loop: "{{ kraft_bridge_launches }}"
      loop_control: *each_node

    - name: Check that no unit or file is shared
      ansible.builtin.assert:
        that:
          - kraft_bridge_used_units | unique | length == kraft_bridge_used_units | length
          - kraft_bridge_used_paths | map('last') | unique | length == kraft_bridge_used_paths | length
        fail_msg: >-
          Each program of each node needs its own unit, and each node its own configuration file, but this host has the units
          {{ kraft_bridge_used_units }} and the files {{ kraft_bridge_used_paths }}.
          Use kraft_bridge_node.id in kraft_bridge_units and kraft_bridge_config_paths.
        quiet: true

    - name: Check the user, the directories, the units and the release
      ansible.builtin.shell: |
        fail() { echo "$*" >&2; exit 1; }
        id "$OWNER" >/dev/null 2>&1 || fail "The user $OWNER does not exist. Create it, or set kraft_bridge_user."
        if [ -n "$UNIT" ]; then
          unit=$(systemctl show --property=LoadState,ExecStart,Environment,EnvironmentFiles "$UNIT") ||
            fail "systemd is not available. Set kraft_bridge_start_command and kraft_bridge_stop_command."
          case $unit in
            *LoadState=loaded*) ;;
            *) fail "The unit $UNIT is missing, masked or invalid. Install it, or set kraft_bridge_units." ;;
          esac
        fi
        for path in {{ kraft_bridge_paths | map('quote') | join(' ') }}; do
          [ -d "$(dirname "$path")" ] || fail "The directory of $path does not exist. Create it, or set kraft_bridge_config_paths."
          [ -z "$UNIT" ] || [ "$CHECK_PATHS" = False ] || case $unit in
            *"$path"*) ;;
            *) fail "The unit $UNIT does not read $path. Add the path to its ExecStart, or set kraft_bridge_config_paths." ;;
          esac
        done
        [ -z "$KRAFT_BRIDGE_RELEASE" ] || sh -c "$RELEASE_CHECK" >/dev/null 2>&1 ||
          fail "The program kafka-revert is not Kafka $KRAFT_BRIDGE_RELEASE. Install that release, or set kraft_bridge_release_check_command."
      environment:
        KRAFT_BRIDGE_RELEASE: "{{ kraft_bridge_node.release }}"
        RELEASE_CHECK: "{{ kraft_bridge_release_check_command }}"
        OWNER: "{{ kraft_bridge_user }}"
        UNIT: "{{ '' if kraft_bridge_start_command else kraft_bridge_unit }}"
        CHECK_PATHS: "{{ kraft_bridge_check_unit_paths | bool }}"
      register: kraft_bridge_check
      changed_when: false
      failed_when: kraft_bridge_check.stderr is undefined
      loop: "{{ kraft_bridge_launches }}"
      loop_control: *each_node

    # The script's own failure would bury the message under the text of the script.
    - name: Report the failed checks
      ansible.builtin.fail:
        msg: "{{ kraft_bridge_check.results | rejectattr('rc', 'eq', 0) | map(attribute='stderr') | unique | join(' ') }}"
      when: kraft_bridge_check.results | rejectattr('rc', 'eq', 0) | list is truthy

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
  loop_control: *each_node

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
