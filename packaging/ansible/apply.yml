---
# `kraft-bridge apply --ansible INVENTORY` runs this playbook once for each action, with these variables:
#
#   kraft_bridge_action          check, stop, start or run
#   kraft_bridge_local_binary    the kraft-bridge binary on the control host
#   kraft_bridge_zookeeper_jaas  the plan's JAAS file, or null
#   kraft_bridge_nodes           the nodes of the action. Each has `id` and `host`, and
#                                  for check, stop and start: `program`, and `config`, the file in the plan
#                                  for start: `replaced`, the programs whose units must be disabled
#                                  for run: the files `request` and `response`
#                                  for check: the file `response`, which the role writes if it has checked the program
#                                  with the program kafka-revert: `release`
#
# See docs/executors.md.

# Ansible succeeds if a play matches no host, so the nodes are assigned in a play that always runs.
- name: Assign the nodes to inventory hosts
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Find the hosts of each node
      ansible.builtin.set_fact:
        # An INI inventory can give the ids as a list, a number or a string.
        kraft_bridge_matches: >-
          {%- set hosts = [] -%}
          {%- for name in groups['all'] -%}
          {%-   set host = hostvars[name] -%}
          {%-   set ids = host.kraft_bridge_node_ids | default([]) | string | regex_findall('[0-9]+') | map('int') | list -%}
          {%-   set _ = hosts.append({'name': name, 'ids': ids, 'addresses': [name, host.ansible_host | default(name)]}) -%}
          {%- endfor -%}
          {%- set matches = [] -%}
          {%- for node in kraft_bridge_nodes -%}
          {%-   set by_id = hosts | selectattr('ids', 'contains', node.id) | list -%}
          {%-   set by_address = hosts | selectattr('addresses', 'contains', node.host) | list -%}
          {%-   set _ = matches.append({'node': node, 'hosts': (by_id or by_address) | map(attribute='name') | list}) -%}
          {%- endfor -%}
          {{ matches }}

    - name: Check that each node has one host
      ansible.builtin.fail:
        msg: >-
          Node {{ item.node.id }} ({{ item.node.host }}) matches {{ item.hosts | join(' and ') or 'no host' }} in the inventory.
          Add {{ item.node.id }} to kraft_bridge_node_ids of exactly one host.
      when: item.hosts | length != 1
      loop: "{{ kraft_bridge_matches }}"
      loop_control:
        label: node {{ item.node.id }}

    - name: Select the hosts
      ansible.builtin.add_host:
        name: "{{ item }}"
        groups: kraft_bridge_selected
        # Keepalives end the shared connection to a host that has lost power. ssh uses the first value of an option.
        ansible_ssh_args: >-
          {{ hostvars[item].ansible_ssh_args
          | default(lookup('ansible.builtin.config', 'ssh_args', plugin_type='connection', plugin_name='ssh')) }}
          -o ServerAliveInterval=15
        kraft_bridge_host_nodes: "{{ kraft_bridge_matches | selectattr('hosts', 'contains', item) | map(attribute='node') | list }}"
      changed_when: false
      loop: "{{ kraft_bridge_matches | map(attribute='hosts') | flatten | unique | list }}"

- name: Run the action
  hosts: kraft_bridge_selected
  gather_facts: false
  become: true
  roles:
    - kraft_bridge
