# A server, three real nodes, and 5,000 simulated ones in three zones. `moorings examples hello-10000` copies a job for them.
apiVersion: moorings/v1
kind: Cluster
metadata: {name: thousands}
lab:
  nodes:
  - {count: 3}
  - {count: 5000, runtime: simulated, cpu: 32, memory: 256Gi, zones: [a, b, c]}
