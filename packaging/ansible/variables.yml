---
# Evaluates the inventory's variables for `kraft-bridge apply --ansible`. It connects to no host.
#
# input.json has kraft_bridge_nodes: one entry with `id`, `host`, `program` and `release` for each program of each node.
- name: Evaluate the variables of the nodes
  hosts: all
  gather_facts: false
  strategy: linear
  vars_files:
    - input.json
  roles:
    - kraft_bridge
