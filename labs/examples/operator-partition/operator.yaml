# Stands in for your operator: it gives each ConfigMap with the label `tenant` a ServiceAccount.
apiVersion: v1
kind: ServiceAccount
metadata: {name: operator}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: operator}
rules:
- {apiGroups: [""], resources: [configmaps], verbs: [list]}
- {apiGroups: [""], resources: [serviceaccounts], verbs: [create]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: operator}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: operator}
subjects: [{kind: ServiceAccount, name: operator, namespace: default}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: operator}
spec:
  selector: {matchLabels: {app: operator}}
  template:
    metadata: {labels: {app: operator}}
    spec:
      serviceAccountName: operator
      terminationGracePeriodSeconds: 1
      containers:
      - name: operator
        image: moorings.dev/busybox:1
        command: [sh, -c]
        args:
        - |
          while sleep 1; do
            tenants=$(timeout 5 /kubectl get configmaps -l tenant -o name) || echo "the API does not answer"
            for tenant in $tenants; do
              timeout 5 /kubectl create serviceaccount ${tenant#*/} 2>/dev/null
            done
          done
        volumeMounts: [{name: kubectl, mountPath: /kubectl, readOnly: true}]
      volumes:
      - {name: kubectl, hostPath: {path: "KUBECTL", type: File}}   # the test fills in this machine's
