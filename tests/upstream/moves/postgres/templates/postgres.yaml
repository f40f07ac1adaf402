apiVersion: v1
kind: Service
metadata: {name: {{ .Release.Name }}}
spec:
  selector: {app: {{ .Release.Name }}}
  ports: [{port: 5432}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: {{ .Release.Name }}, labels: {revision: {{ quote .Release.Revision }}}}
spec:
  selector: {matchLabels: {app: {{ .Release.Name }}}}
  template:
    metadata: {labels: {app: {{ .Release.Name }}}}
    spec:
      securityContext: {runAsUser: 26, runAsGroup: 26, fsGroup: 26}
      containers:
      - name: postgres
        image: {{ .Values.image }}
        env: [{name: PGDATA, value: /data/pg}]
        command:
        - sh
        - -ec
        - |
          test -e $PGDATA/PG_VERSION || { initdb -A trust --data-checksums; echo 'host all all all trust' >> $PGDATA/pg_hba.conf; }
          chmod 700 $PGDATA
          exec postgres -h '*' -k /tmp
        lifecycle: {preStop: {exec: {command: [pg_ctl, stop, --mode=fast]}}}
        readinessProbe: {exec: {command: [pg_isready, -h, /tmp]}, periodSeconds: 1}
        volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      storageClassName: {{ .Values.storageClass }}
      resources: {requests: {storage: 600Mi}}
