{{- if .Values.proxy.enabled }}
{{- if not .Values.apiServer.host }}{{ fail "set apiServer.host: the proxy can't reach the API server by a Service that it has yet to serve" }}{{ end }}
{{- $proxy := .Values.proxy }}
{{- $component := list . "proxy" $proxy }}
{{ include "moorings.account" (list . "proxy") }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: moorings-proxy}
rules:
- {apiGroups: [""], resources: [nodes], verbs: [get, list, watch, patch]}
- {apiGroups: [""], resources: [services], verbs: [list, watch]}
- {apiGroups: [""], resources: [events], verbs: [create, patch]}
- {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}
- {apiGroups: [networking.k8s.io], resources: [servicecidrs], verbs: [list, watch]}
{{- include "moorings.items" $proxy.extraRules }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: moorings-proxy, namespace: kube-system}
rules:
{{ include "moorings.readClusterFile" . }}
{{- if $proxy.dns }}
- {apiGroups: [""], resources: [services], verbs: [create]} # kube-dns
- {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [create, update, delete]}
{{- end }}
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  {{- include "moorings.metadata" $component | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "moorings.selector" $component | nindent 6 }}
  template:
    metadata:
      {{- include "moorings.podMetadata" $component | nindent 6 }}
    spec:
      {{- include "moorings.nodePodSpec" $component | nindent 6 }}
      containers:
      - {{ include "moorings.container" $component | indent 8 | trim }}
        args:
        - proxy
        - --from-cluster
        - --hostname-override=$(NODE_NAME)
        {{- if $proxy.dns }}
        - --dns-config=/etc/moorings/cluster.yaml
        {{- end }}
        {{- include "moorings.status" $proxy | nindent 8 }}
        securityContext: {privileged: true} # it sets sysctls, and loads BPF programs
        volumeMounts:
        - {name: state, mountPath: /var/lib/moorings/proxy}
        - {name: cgroups, mountPath: /sys/fs/cgroup}
        - {name: bpf, mountPath: /sys/fs/bpf, mountPropagation: Bidirectional}
        - {name: modules, mountPath: /lib/modules, readOnly: true}
        {{- if $proxy.dns }}
        - {name: values, mountPath: /etc/moorings, readOnly: true}
        {{- end }}
        {{- include "moorings.items" $proxy.extraVolumeMounts | indent 8 }}
      volumes:
      - {name: state, hostPath: {path: /var/lib/moorings/proxy, type: DirectoryOrCreate}}
      # For `ebpf`: its programs are attached to the host's root cgroup, and pinned so that they outlive this pod.
      - {name: cgroups, hostPath: {path: /sys/fs/cgroup, type: Directory}}
      - {name: bpf, hostPath: {path: /sys/fs/bpf, type: Directory}}
      - {name: modules, hostPath: {path: /lib/modules}} # `ipvs` loads ip_vs
      {{- if $proxy.dns }}
      - {name: values, secret: {secretName: moorings-values}}
      {{- end }}
      {{- include "moorings.items" $proxy.extraVolumes | indent 6 }}
{{- end }}
