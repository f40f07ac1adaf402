# The lab for every reverted fix
storage: [{name: local, backend: image, default: true, parameters: {fsType: ext4}}]
lab:
  profile: default
  nodes:
  - {name: server, roles: [server]}
  - {count: 3, disk: 2Gi}
