# One server, and volumes on the nodes' own disks
storage: [{name: local, backend: image, default: true, parameters: {fsType: ext4}}]
lab:
  profile: default
  nodes: [{name: server, roles: [server], disk: 1Gi}, {count: 2, disk: 3Gi}]
