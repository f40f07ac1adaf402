# An MTU black hole: small answers arrive, large ones hang
#
#   client ── office ── gateway ──(MTU 1300)── switch ── server, node-1
#
# The switch drops the node's large frames before the router could answer them with "fragmentation needed".
apiVersion: moorings/v1
kind: Cluster
metadata: {name: mtu-black-hole}
lab:
  profile: default
  nodes: [{count: 1}]
  switches: [{name: office}]
  routers: [{name: gateway, switches: [switch, office]}]
  links: [{between: [gateway, switch], mtu: 1300}]
  hosts: [{name: client, switches: [office]}]
  manifests: [files.yaml]
