"""The API group rbac.authorization.k8s.io: `role` and `rolebinding`, which also cover ClusterRoles and their bindings."""
