apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: disk}
spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 16Mi}}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: files}
spec: {storageClassName: plain, accessModes: [ReadWriteOnce], resources: {requests: {storage: 24Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: writer}
spec:
  nodeSelector: {kubernetes.io/hostname: node-1}
  restartPolicy: Never
  containers:
  - name: writer
    image: moorings.dev/busybox:1
    command: [sh, -c, "echo on a disk > /disk/word && echo in a directory > /files/word && sync /disk/word"]
    volumeMounts: [{name: disk, mountPath: /disk}, {name: files, mountPath: /files}]
  volumes:
  - {name: disk, persistentVolumeClaim: {claimName: disk}}
  - {name: files, persistentVolumeClaim: {claimName: files}}
---
apiVersion: v1
kind: Pod
metadata: {name: web, labels: {app: web}}
spec:
  nodeSelector: {kubernetes.io/hostname: node-1}
  terminationGracePeriodSeconds: 0
  containers:
  - name: web
    image: moorings.dev/busybox:1
    command: [httpd, -f, -p, "8080"]
    ports: [{containerPort: 8080, hostPort: 18080}]
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec: {clusterIP: 10.96.0.80, selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: shop}
spec:
  rules:
  - host: shop.example
    http:
      paths: [{path: /cart, pathType: Prefix, backend: {service: {name: shop, port: {number: 80}}}}]
