# Three servers on etcd, with the other transport and proxy from the start
server: {store: {backend: etcd}}
network: {backend: wireguard}
services: {backend: ebpf}
storage: [{name: local, backend: btrfs, default: true, parameters: {poolSize: 1Gi}}]
lab:
  profile: default
  nodes: [{prefix: server, count: 3, roles: [server], disk: 1Gi}, {count: 2, disk: 3Gi}]
