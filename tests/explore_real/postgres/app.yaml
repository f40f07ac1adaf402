apiVersion: v1
kind: Service
metadata: {name: db}
spec: {selector: {app: db}, ports: [{port: 5432}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      securityContext: {runAsUser: 65534, runAsGroup: 65534, fsGroup: 65534}
      containers:
      - name: postgres
        image: postgres:lab
        command:
        - sh
        - -ec
        - |
          PATH=$PATH:$(echo /usr/lib/postgresql/*/bin)
          [ -s /data/db/PG_VERSION ] || { initdb -D /data/db -U app --no-locale; echo 'host all all all trust' >> /data/db/pg_hba.conf; sync /data/db/pg_hba.conf; }
          chmod 700 /data/db; rm -f /data/db/postmaster.pid
          exec postgres -D /data/db -h 0.0.0.0 -k '' -c jit=off
        readinessProbe: {tcpSocket: {port: 5432}, periodSeconds: 2}
        volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 512Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: client}
spec:
  containers: [{name: main, image: "moorings.dev/busybox:1"}]
