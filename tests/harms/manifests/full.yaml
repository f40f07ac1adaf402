# A volume that gets nearly full. It has a scene of its own, because a refusal for it would hide all other harms.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: tight, namespace: shop, labels: {app: tight}}
spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 256Mi}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: tight, namespace: shop}
spec:
  replicas: 1
  selector: {matchLabels: {app: tight}}
  template:
    metadata: {labels: {app: tight}}
    spec:
      terminationGracePeriodSeconds: 0
      containers:
      - name: main
        image: moorings.dev/busybox:1
        command: [httpd, -f, -p, "8080"]
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1, failureThreshold: 30}
        volumeMounts: [{name: data, mountPath: /data}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: tight}}]
