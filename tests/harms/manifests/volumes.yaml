# A running database whose files belong to its own user.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: shop}
spec:
  replicas: 1
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      terminationGracePeriodSeconds: 0
      securityContext: {runAsUser: 1000, runAsGroup: 1000}
      initContainers:
      - name: own
        image: moorings.dev/busybox:1
        command: [sh, -c, "test -d /data/own || { mkdir -m 700 /data/own && chown 1000:1000 /data/own; }"]
        securityContext: {runAsUser: 0}
        volumeMounts: [{name: data, mountPath: /data}]
      containers:
      - name: main
        image: moorings.dev/busybox:1
        command: [httpd, -f, -p, "8080"]
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1, failureThreshold: 30}
        volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 64Mi}}}
---
# Scaled down, with a claim for each of two replicas that need different nodes.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: kv, namespace: shop}
spec:
  replicas: 0
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: kv}}
  template:
    metadata: {labels: {app: kv}}
    spec:
      terminationGracePeriodSeconds: 0
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: kv}}}]
      containers:
      - name: main
        image: moorings.dev/busybox:1
        command: [httpd, -f, -p, "8080"]
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1, failureThreshold: 30}
        volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 64Mi}}}
---
# Its first replica will run without root and without fsGroup.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: fresh, namespace: shop}
spec:
  replicas: 0
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: fresh}}
  template:
    metadata: {labels: {app: fresh}}
    spec:
      terminationGracePeriodSeconds: 0
      securityContext: {runAsUser: 1000, runAsGroup: 1000}
      containers:
      - name: main
        image: moorings.dev/busybox:1
        command: [httpd, -f, -p, "8080"]
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1, failureThreshold: 30}
        volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 64Mi}}}
---
# Its first replica will run as root.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: spare, namespace: shop}
spec:
  replicas: 0
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: spare}}
  template:
    metadata: {labels: {app: spare}}
    spec:
      terminationGracePeriodSeconds: 0
      containers:
      - name: main
        image: moorings.dev/busybox:1
        command: [httpd, -f, -p, "8080"]
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1, failureThreshold: 30}
        volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 64Mi}}}
---
# An idle CronJob that needs one node.
apiVersion: batch/v1
kind: CronJob
metadata: {name: report, namespace: shop}
spec:
  schedule: "0 3 29 2 *"
  jobTemplate:
    spec:
      template:
        spec:
          nodeSelector: {kubernetes.io/hostname: node-2}
          restartPolicy: Never
          containers: [{name: main, image: "moorings.dev/busybox:1", command: [touch, /data/done], volumeMounts: [{name: data, mountPath: /data}]}]
          volumes: [{name: data, persistentVolumeClaim: {claimName: report}}]
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: report, namespace: shop, labels: {app: report}}
spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 64Mi}}}
