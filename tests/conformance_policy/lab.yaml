# The lab on which ClusterNetworkPolicy's suite runs. Its two pods on the host's network need a node each.
lab:
  profile: default  # with fast timers, a node that is busy starting 35 containers loses its pods
  nodes:
  - {name: server, roles: [server]}
  - {name: node-1, cpu: 2, memory: 2Gi}
  - {name: node-2, cpu: 2, memory: 2Gi}
