# Three servers that sync every write, each with a Sentinel. All timers are Redis' defaults.
apiVersion: v1
kind: Service
metadata: {name: redis}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: redis}
  ports: [{name: redis, port: 6379}, {name: sentinel, port: 26379}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: redis}
spec:
  serviceName: redis
  replicas: 3
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: redis}}
  template:
    metadata: {labels: {app: redis}}
    spec:
      terminationGracePeriodSeconds: 10
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: redis}}}]
      containers:
      - name: redis
        image: redis:lab
        command:
        - sh
        - -ec
        - |
          if [ ! -s /data/redis.conf ]; then
            printf '%s\n' 'dir /data' 'protected-mode no' 'appendonly yes' 'appendfsync always' "replica-announce-ip $HOSTNAME.redis.default.svc.cluster.local" > /data/redis.conf
            [ $HOSTNAME = redis-0 ] || echo 'replicaof redis-0.redis.default.svc.cluster.local 6379' >> /data/redis.conf
            sync /data/redis.conf /data
          fi
          exec redis-server /data/redis.conf
        readinessProbe: {tcpSocket: {port: 6379}, periodSeconds: 2}
        volumeMounts: [{name: data, mountPath: /data}]
      - name: sentinel
        image: redis:lab
        command:
        - sh
        - -ec
        - |
          if [ ! -s /data/sentinel.conf ]; then
            printf '%s\n' 'sentinel resolve-hostnames yes' 'sentinel announce-hostnames yes' "sentinel announce-ip $HOSTNAME.redis.default.svc.cluster.local" \
              'sentinel monitor main redis-0.redis.default.svc.cluster.local 6379 2' > /data/sentinel.conf
            sync /data/sentinel.conf /data
          fi
          # Only the first start waits. After a power cut, the name can point to an address that no longer answers.
          until grep -q myid /data/sentinel.conf || nc -w 2 redis-0.redis.default.svc.cluster.local 6379 </dev/null; do sleep 1; done
          exec redis-server /data/sentinel.conf --sentinel
        readinessProbe: {tcpSocket: {port: 26379}, periodSeconds: 2}
        volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 128Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: client}
spec:
  containers: [{name: main, image: "moorings.dev/busybox:1"}]
