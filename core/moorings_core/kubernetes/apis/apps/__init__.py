"""The API group apps: `deployment`, `replicaset`, `statefulset`, `daemonset` and `controllerrevision`."""
