# A volume that two nodes write to.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: uploads, namespace: shop, labels: {app: writer}}
spec: {storageClassName: local, accessModes: [ReadWriteMany], resources: {requests: {storage: 64Mi}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: writer, namespace: shop}
spec:
  replicas: 2
  selector: {matchLabels: {app: writer}}
  template:
    metadata: {labels: {app: writer}}
    spec:
      terminationGracePeriodSeconds: 0
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: writer}}}]
      containers:
      - name: main
        image: moorings.dev/busybox:1
        command: [httpd, -f, -p, "8080"]
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1, failureThreshold: 30}
        volumeMounts: [{name: data, mountPath: /data}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: uploads}}]
