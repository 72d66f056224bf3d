---
# Carries one command of run.sh. It leaves an SSH connection open, which kraft-bridge uses for the later commands if
# sudo needs no password there.
- name: Run a command of kraft-bridge
  hosts: all
  gather_facts: false
  vars:
    kraft_bridge_work: "{{ lookup('ansible.builtin.env', 'KRAFT_BRIDGE_WORK') }}"
  tasks:
    # ssh uses the first value of an option. Keepalives end the connection to a host that has lost power.
    - name: Share the connection
      ansible.builtin.set_fact:
        ansible_ssh_args: >-
          -o ControlMaster=auto -o ControlPersist=60s -o ControlPath={{ (kraft_bridge_work | dirname ~ '/master') | quote }}
          {{ ansible_ssh_args | default(lookup('ansible.builtin.config', 'ssh_args', plugin_type='connection', plugin_name='ssh')) }}
          -o ServerAliveInterval=15

    - name: Run the script
      ansible.builtin.script:
        cmd: "{{ (kraft_bridge_work ~ '/script') | quote }}"
        executable: /bin/sh
      become: true
      register: kraft_bridge_result
      ignore_errors: true
      ignore_unreachable: true
      no_log: true

    - name: Store its output or its error
      ansible.builtin.copy:
        content: >-
          {{ kraft_bridge_result.stdout_lines | last if kraft_bridge_has_output
          else ['stdout', 'stderr', 'msg'] | select('in', kraft_bridge_result) | map('extract', kraft_bridge_result) | join(' ') }}
        dest: "{{ kraft_bridge_work }}/{{ 'output' if kraft_bridge_has_output else 'error' }}"
        mode: "0600"
      delegate_to: localhost
      no_log: true
      # Unlike the keywords, these variables take precedence over the inventory.
      vars:
        kraft_bridge_has_output: "{{ kraft_bridge_result.rc | default(1) == 0 }}"
        ansible_become: false
        ansible_connection: local
        ansible_python_interpreter: "{{ ansible_playbook_python }}"
