# Timers so short that a silent node loses its pods within one step
network: {backend: underlay}
storage: [{name: local, backend: hostpath, default: true}]
lab:
  profile: fast
  nodes: [{name: server, roles: [server]}, {count: 2, disk: 3Gi}]
