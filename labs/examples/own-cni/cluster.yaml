# Your own CNI plugin, installed by a DaemonSet
metadata: {name: own-cni}
network: {backend: external}
lab:
  profile: default
  nodes: [{count: 2}]
