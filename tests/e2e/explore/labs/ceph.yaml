# Timers so short that a lost node's volume fails over within one step
network: {backend: routed}
storage: [{name: safe, backend: ceph, default: true}]
lab:
  profile: fast
  nodes: [{name: server, roles: [server]}, {count: 2}]
