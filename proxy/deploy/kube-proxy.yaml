# Upstream's kube-proxy for `services.backend: external`, with the role that kubeadm gives it. See docs/guides/services.md.
# Replace API_SERVER (https://ADDRESS:PORT, as nodes reach it) and POD_CIDRS (network.podCIDRs, separated by commas).
apiVersion: v1
kind: ServiceAccount
metadata: {name: kube-proxy, namespace: kube-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: kube-proxy}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "system:node-proxier"}
subjects: [{kind: ServiceAccount, name: kube-proxy, namespace: kube-system}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: kube-proxy, namespace: kube-system}
data:
  config.yaml: |
    apiVersion: kubeproxy.config.k8s.io/v1alpha1
    kind: KubeProxyConfiguration
    mode: nftables
    clusterCIDR: "POD_CIDRS"
    clientConnection: {kubeconfig: /etc/kube-proxy/kubeconfig}
    nodePortAddresses: [0.0.0.0/0, "::/0"]  # as moorings; the default is the primary address only
    conntrack: {maxPerCore: 0}  # a lab's node can't set the machine's limit; remove this line on hosts
  kubeconfig: |
    apiVersion: v1
    kind: Config
    clusters:
    - name: default
      cluster: {server: "API_SERVER", certificate-authority: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt}
    users:
    - name: default
      user: {tokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token}
    contexts:
    - name: default
      context: {cluster: default, user: default}
    current-context: default
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: kube-proxy, namespace: kube-system}
spec:
  selector: {matchLabels: {k8s-app: kube-proxy}}
  template:
    metadata: {labels: {k8s-app: kube-proxy}}
    spec:
      serviceAccountName: kube-proxy
      priorityClassName: system-node-critical
      hostNetwork: true
      tolerations: [{operator: Exists}]
      containers:
      - name: kube-proxy
        image: registry.k8s.io/kube-proxy:v1.37.2
        command: [/usr/local/bin/kube-proxy, --config=/etc/kube-proxy/config.yaml, --hostname-override=$(NODE_NAME)]
        env: [{name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}]
        securityContext: {privileged: true}
        volumeMounts: [{name: config, mountPath: /etc/kube-proxy}]
      volumes: [{name: config, configMap: {name: kube-proxy}}]
