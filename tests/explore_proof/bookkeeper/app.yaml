---
apiVersion: apps/v1
kind: Deployment
metadata: {name: bookkeeper}
spec:
  replicas: 2
  selector: {matchLabels: {app: bookkeeper}}
  template:
    metadata: {labels: {app: bookkeeper}}
    spec:
      topologySpreadConstraints:
      - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: bookkeeper}}}
      terminationGracePeriodSeconds: 1
      dnsConfig: {options: [{name: timeout, value: "1"}]}
      volumes: [{name: code, configMap: {name: code}}]
      containers:
      - name: bookkeeper
        image: shop:dev
        command: [python3, -u, /app/bookkeeper.py]
        env: [{name: DATABASE_URL, value: "postgresql://postgres@db/postgres?sslmode=disable"}]
        volumeMounts: [{name: code, mountPath: /app}]
