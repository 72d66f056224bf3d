---
galaxy_info:
  role_name: kraft_bridge
  namespace: kraft_bridge
  author: The kraft-bridge maintainers
  description: Stops and starts Kafka nodes and runs node tasks for `kraft-bridge apply`
  license: Apache-2.0
  min_ansible_version: "2.14"
  platforms:
    - name: GenericLinux
      versions: [all]
dependencies: []
