# Borg's hello_world: 10,000 replicas with ram, disk and cpu, for the simulated nodes of `moorings up -f thousands`.
apiVersion: apps/v1
kind: Deployment
metadata: {name: hello-world}
spec:
  replicas: 10000
  selector:
    matchLabels: {app: hello-world}
  template:
    metadata:
      labels: {app: hello-world}
    spec:
      nodeSelector: {moorings.dev/simulated: "true"}
      tolerations:
      - {key: moorings.dev/simulated, operator: Exists}
      containers:
      - name: hello-world
        image: hello-world-webserver
        ports:
        - {name: http, containerPort: 8080}
        resources:
          requests: {memory: 100M, ephemeral-storage: 100M, cpu: 100m}
