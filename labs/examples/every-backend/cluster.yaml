# A rolling restart under load, on every pod network and service proxy
apiVersion: moorings/v1
kind: Cluster
metadata: {name: every-backend}
cloud: {backend: metal}
lab:
  profile: default
  nodes:
  - {name: server, roles: [server]}
  - {count: 2, cpu: 2}
  hosts: [{name: client}]
  manifests: [shop.yaml]
