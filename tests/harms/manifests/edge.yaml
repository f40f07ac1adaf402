# What depends on the world outside or on a node's labels: an Ingress, a host port, an egress address, and an idle CronJob.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: shop, namespace: shop}
spec:
  rules:
  - host: shop.example
    http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: sticky-0, port: {number: 80}}}}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: secure, namespace: shop}
spec:
  tls: [{hosts: [secure.example], secretName: issued}]
  rules:
  - host: secure.example
    http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: sticky-0, port: {number: 80}}}}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: edge, namespace: shop, labels: {app: edge}}
spec:
  selector: {matchLabels: {app: edge}}
  template:
    metadata: {labels: {app: edge}}
    spec:
      terminationGracePeriodSeconds: 0
      nodeSelector: {edge: public}
      containers:
      - name: main
        image: moorings.dev/busybox:1
        command: [sh, -c, "cd /tmp; hostname > index.html; exec httpd -f -p 8080"]
        ports: [{containerPort: 8080, hostPort: 8088}]
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1, failureThreshold: 30}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: edge, namespace: shop}
spec:
  podSelector: {matchLabels: {app: edge}}
  ingress: [{from: [{ipBlock: {cidr: $net.0/24}}]}]
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: nightly, namespace: shop}
spec:
  schedule: "0 3 29 2 *"
  jobTemplate:
    spec:
      template:
        spec:
          nodeSelector: {edge: public}
          restartPolicy: Never
          containers: [{name: main, image: "moorings.dev/busybox:1", command: ["true"]}]
---
apiVersion: v1
kind: Namespace
metadata: {name: billing, annotations: {moorings.dev/egress-addresses: $net.40}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: billing, namespace: billing, labels: {app: billing}}
spec:
  selector: {matchLabels: {app: billing}}
  template:
    metadata: {labels: {app: billing}}
    spec:
      terminationGracePeriodSeconds: 0
      containers:
      - name: main
        image: moorings.dev/busybox:1
        command: [httpd, -f, -p, "8080"]
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1, failureThreshold: 30}
