# A shop that takes orders from outside: the same manifests on gce, aws, metal and libvirt.
# Order with: curl "http://ADDRESS/cgi-bin/order?apples", ADDRESS being that of the Service `shop`.
apiVersion: v1
kind: ConfigMap
metadata: {name: shop}
data:
  order: |
    #!/bin/sh
    if ! receipt=$(timeout 5 wget -qO- "http://orders:8080/cgi-bin/keep?$QUERY_STRING"); then
      printf 'Status: 502 Bad Gateway\r\n\r\n'
      exit
    fi
    printf 'Content-Type: text/plain\r\n\r\n'
    echo "$REMOTE_ADDR asked $(hostname)"
    echo "$receipt"
  keep: |
    #!/bin/sh
    if ! echo "$QUERY_STRING" >> /data/orders; then
      printf 'Status: 500 Internal Server Error\r\n\r\n'
      exit
    fi
    printf 'Content-Type: text/plain\r\n\r\n'
    echo "$(hostname) keeps $(wc -l < /data/orders)"
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  replicas: 2
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      terminationGracePeriodSeconds: 5
      topologySpreadConstraints:
      - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: shop}}}
      containers:
      - name: web
        image: moorings.dev/busybox:1
        command: [httpd, -f, -p, "0.0.0.0:8080", -h, /www]
        ports: [{containerPort: 8080, name: http}]
        readinessProbe: {tcpSocket: {port: http}, periodSeconds: 1}
        lifecycle: {preStop: {sleep: {seconds: 2}}}   # so that load balancers leave first
        volumeMounts: [{name: scripts, mountPath: /www/cgi-bin}]
      volumes:
      - {name: scripts, configMap: {name: shop, defaultMode: 0755, items: [{key: order, path: order}]}}
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec:
  type: LoadBalancer
  externalTrafficPolicy: Local   # the shop sees its clients' addresses
  selector: {app: shop}
  ports: [{port: 80, targetPort: http, name: http}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: orders}
spec:
  serviceName: orders
  replicas: 2
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: orders}}
  template:
    metadata: {labels: {app: orders}}
    spec:
      terminationGracePeriodSeconds: 1
      topologySpreadConstraints:
      - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: orders}}}
      containers:
      - name: store
        image: moorings.dev/busybox:1
        command: [httpd, -f, -p, "0.0.0.0:8080", -h, /www]
        ports: [{containerPort: 8080, name: http}]
        readinessProbe: {tcpSocket: {port: http}, periodSeconds: 1}
        volumeMounts:
        - {name: scripts, mountPath: /www/cgi-bin}
        - {name: data, mountPath: /data}
      volumes:
      - {name: scripts, configMap: {name: shop, defaultMode: 0755, items: [{key: keep, path: keep}]}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: 1Gi}}
---
apiVersion: v1
kind: Service
metadata: {name: orders}
spec:
  clusterIP: None
  selector: {app: orders}
  ports: [{port: 8080, targetPort: http, name: http}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: orders}
spec:
  podSelector: {matchLabels: {app: orders}}
  policyTypes: [Ingress]
  ingress:
  - from: [{podSelector: {matchLabels: {app: shop}}}]
    ports: [{port: http}]
