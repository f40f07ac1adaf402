# An operator that is cut off from the API server
apiVersion: moorings/v1
kind: Cluster
metadata: {name: operator-partition}
lab:
  profile: default   # Kubernetes' own timers; `fast` deletes the pods of a silent node after 6 s
  nodes:
  - {name: server, roles: [server]}
  - {count: 1}
