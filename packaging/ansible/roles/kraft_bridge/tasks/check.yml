---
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
  loop: "{{ kraft_bridge_host_nodes }}"
  loop_control: &each_node
    loop_var: kraft_bridge_node
    label: "{{ kraft_bridge_label }}"

- name: Evaluate the variables for each node
  ansible.builtin.set_fact:
    kraft_bridge_used_units: "{{ kraft_bridge_used_units | default([]) + ([] if kraft_bridge_start_command else [kraft_bridge_unit]) }}"
    kraft_bridge_used_paths: "{{ kraft_bridge_used_paths | default([]) | union([[kraft_bridge_node.id, kraft_bridge_config_path]]) }}"
  loop: "{{ kraft_bridge_host_nodes }}"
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
      program=${unit#*ExecStart=? path=}
      program=${program%% ;*}
      [ -n "$CHECK" ] || [ -x "$(command -v "$program")" ] ||
        fail "The unit $UNIT runs $program, which is not executable. Install it, or set kraft_bridge_check_command."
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
    output=$(sh -c "$CHECK" 2>&1) || fail "kraft_bridge_check_command failed for $KRAFT_BRIDGE_PROGRAM: $output"
    # Other arguments can be secrets, which Ansible would log.
    grep -o -e '--override[^a-z]*log[.][^ ]*' -e '--override[^a-z]*offsets[.][^ ]*' <<END || true
    $unit $START $output
    END
  environment: "{{ kraft_bridge_environment | combine(kraft_bridge_jaas_environment, kraft_bridge_check_environment) }}"
  vars:
    kraft_bridge_paths: "{{ [kraft_bridge_config_path] + ([kraft_bridge_zookeeper_jaas_path] if kraft_bridge_needs_jaas else []) }}"
    kraft_bridge_check_environment:
      CHECK: "{{ kraft_bridge_check_command }}"
      START: "{{ kraft_bridge_start_command }}"
      RELEASE_CHECK: "{{ kraft_bridge_release_check_command }}"
      OWNER: "{{ kraft_bridge_user }}"
      UNIT: "{{ '' if kraft_bridge_start_command else kraft_bridge_unit }}"
      CHECK_PATHS: "{{ kraft_bridge_check_unit_paths | bool }}"
  register: kraft_bridge_check
  changed_when: false
  failed_when: kraft_bridge_check.stderr is undefined
  loop: "{{ kraft_bridge_host_nodes }}"
  loop_control: *each_node

# The script's own failure would bury the message under the text of the script.
- name: Report the failed checks
  ansible.builtin.fail:
    msg: "{{ kraft_bridge_check.results | rejectattr('rc', 'eq', 0) | map(attribute='stderr') | unique | join(' ') }}"
  when: kraft_bridge_check.results | rejectattr('rc', 'eq', 0) | list is truthy

- name: Check the links to the files
  kraft_bridge_file:
    path: "{{ kraft_bridge_zookeeper_jaas_path if kraft_bridge_copy.1 == 'JAAS' else kraft_bridge_config_path }}"
    user: "{{ kraft_bridge_user }}"
  vars:
    kraft_bridge_node: "{{ kraft_bridge_copy.0 }}"
  when: kraft_bridge_copy.1 != 'JAAS' or kraft_bridge_needs_jaas
  loop: "{{ kraft_bridge_host_nodes | product(['configuration', 'JAAS']) | list }}"
  loop_control:
    loop_var: kraft_bridge_copy
    label: "{{ kraft_bridge_label }} {{ kraft_bridge_copy.1 }}"

# Nothing shows whether a start command works, unless it has a check command.
- name: Report the programs that were checked
  ansible.builtin.copy:
    content: "checked {{ (kraft_bridge_check.results | selectattr('kraft_bridge_node', 'eq', kraft_bridge_node) | first).stdout }}"
    dest: "{{ kraft_bridge_node.response }}"
    mode: "0600"
  delegate_to: localhost
  when: kraft_bridge_start_command is falsy or kraft_bridge_check_command is truthy
  vars:
    ansible_become: false
    ansible_connection: local
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  loop: "{{ kraft_bridge_host_nodes }}"
  loop_control: *each_node
