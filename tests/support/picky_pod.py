"""A pod that is Ready until a test creates the file /broken in it."""

PICKY_POD = """
apiVersion: v1
kind: Pod
metadata: {name: picky}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: main
    image: moorings.dev/busybox:1
    command: [sleep, "3600"]
    readinessProbe: {exec: {command: [test, "!", -e, /broken]}, periodSeconds: 1, timeoutSeconds: 30, failureThreshold: 1}
"""
