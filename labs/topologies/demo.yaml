# One server and three nodes on one switch: what `moorings demo` shows.
apiVersion: moorings/v1
kind: Cluster
metadata: {name: demo}
network: {backend: vxlan}
services: {backend: nftables}
storage:
- {name: local, backend: image, default: true, parameters: {fsType: xfs}}
cloud: {backend: metal}   # the lab gives it a pool on its own subnet
lab:
  profile: fast
  nodes:
  - {name: server, roles: [server]}
  - {count: 3, cpu: 2, memory: 1Gi}
