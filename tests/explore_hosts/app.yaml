# Two stores of numbers: one pod on a volume of `ceph`, and two pods that share a volume of `cephfs`.
apiVersion: v1
kind: List
items:
- apiVersion: apps/v1
  kind: StatefulSet
  metadata: {name: block}
  spec:
    selector: {matchLabels: {app: block}}
    template:
      metadata: {labels: {app: block}}
      spec:
        terminationGracePeriodSeconds: 5
        containers: &containers
        - name: main
          image: moorings.dev/busybox:1
          # Each pod appends to a file of its own, because O_APPEND is not atomic between clients of CephFS.
          # The first newline ends a record that was cut short, and the semicolon tells a whole one.
          command:
          - sh
          - -c
          - |
            trap exit TERM
            export LOG=/data/log-$HOSTNAME
            touch $LOG && sync /data $LOG || exit
            nc -ll -p 7001 -e sh -c 'cat /data/log-* && echo end' &
            nc -ll -p 7000 -e sh -c 'read number && printf "\n%s;\n" $number >>$LOG && sync $LOG && echo $number' &
            wait
          readinessProbe: {tcpSocket: {port: 7000}, periodSeconds: 2, timeoutSeconds: 5}
          resources: {requests: {cpu: 50m}}
          volumeMounts: [{name: data, mountPath: /data}]
    volumeClaimTemplates:
    - metadata: {name: data}
      spec: {storageClassName: safe, accessModes: [ReadWriteOnce], resources: {requests: {storage: 64Mi}}}
- apiVersion: v1
  kind: PersistentVolumeClaim
  metadata: {name: shared}
  spec: {storageClassName: shared, accessModes: [ReadWriteMany], resources: {requests: {storage: 64Mi}}}
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: shared}
  spec:
    replicas: 2
    selector: &selector {matchLabels: {app: shared}}
    template:
      metadata: {labels: {app: shared}}
      spec:
        terminationGracePeriodSeconds: 5
        topologySpreadConstraints:
        - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: *selector}
        containers: *containers
        volumes: [{name: data, persistentVolumeClaim: {claimName: shared}}]
- apiVersion: v1
  kind: Service
  metadata: {name: block}
  spec:
    type: NodePort
    selector: {app: block}
    ports: [{name: add, port: 7000, nodePort: 30100}, {name: read, port: 7001, nodePort: 30101}]
- apiVersion: v1
  kind: Service
  metadata: {name: shared}
  spec:
    type: NodePort
    selector: {app: shared}
    ports: [{name: add, port: 7000, nodePort: 30200}, {name: read, port: 7001, nodePort: 30201}]
