# A cluster on your own hosts, over SSH: moorings cluster create -f metal.yaml
# To rehearse it: moorings up --like metal -f metal.yaml
apiVersion: moorings/v1
kind: Cluster
metadata: {name: shop}
cloud:
  backend: metal
  parameters: {pools: [192.0.2.200-192.0.2.220]}   # free addresses of the hosts' subnet, for load balancers
machines:
  ssh: {user: admin}
  hosts:
  - {address: 192.0.2.11, roles: [server, node]}
  - {address: 192.0.2.12}
