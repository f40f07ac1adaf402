# The lab on which the Gateway API's suite runs. metal gets the lab's own pool: 40 addresses on its subnet, which this machine reaches.
gateway: {backend: haproxy, parameters: {channel: experimental}}
cloud: {backend: metal}
lab:
  profile: fast
  nodes:
  - {name: server, roles: [server]}
  - {name: node-1, cpu: 2, memory: 1Gi}
  - {name: node-2, cpu: 2, memory: 1Gi}
