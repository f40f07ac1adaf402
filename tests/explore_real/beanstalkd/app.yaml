apiVersion: v1
kind: Service
metadata: {name: queue}
spec: {selector: {app: queue}, ports: [{name: default, port: 11300}, {name: synced, port: 11301}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: queue}
spec:
  serviceName: queue
  selector: {matchLabels: {app: queue}}
  template:
    metadata: {labels: {app: queue}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: default
        image: beanstalkd:lab
        command: [sh, -ec, "mkdir -p /data/default; sync /data; exec beanstalkd -p 11300 -b /data/default"]
        readinessProbe: {tcpSocket: {port: 11300}, periodSeconds: 2}
        volumeMounts: [{name: data, mountPath: /data}]
      - name: synced
        image: beanstalkd:lab
        command: [sh, -ec, "mkdir -p /other/synced; sync /other; exec beanstalkd -p 11301 -b /other/synced -f 0"]
        readinessProbe: {tcpSocket: {port: 11301}, periodSeconds: 2}
        volumeMounts: [{name: other, mountPath: /other}]
  volumeClaimTemplates:
  - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 256Mi}}}}
  - {metadata: {name: other}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 256Mi}}}}
---
apiVersion: v1
kind: Pod
metadata: {name: client}
spec:
  containers: [{name: main, image: "moorings.dev/busybox:1"}]
