apiVersion: apps/v1
kind: Deployment
metadata: {name: files}
spec:
  selector: {matchLabels: {app: files}}
  template:
    metadata: {labels: {app: files}}
    spec:
      containers:
      - name: web
        image: moorings.dev/busybox:1
        command: [sh, -c, "echo ok > /tmp/small && yes | head -c 1000000 > /tmp/large && exec httpd -f -p 8080 -h /tmp"]
        readinessProbe: {httpGet: {port: 8080, path: /small}, periodSeconds: 1}
---
apiVersion: v1
kind: Service
metadata: {name: files}
spec:
  type: NodePort
  selector: {app: files}
  ports: [{port: 80, targetPort: 8080, nodePort: 30080}]
