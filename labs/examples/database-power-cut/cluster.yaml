# a database through a power cut: what was committed stays, what was not synced is lost
lab:
  profile: default
  nodes:
  - {name: server, roles: [server]}
  - {name: node-1, disk: 1Gi}
