{{- if .Values.cni.enabled }}
{{- $cni := .Values.cni }}
{{- $runtimeSocket := include "moorings.runtimeSocket" . }}
{{- $component := list . "cni" $cni }}
{{ include "moorings.account" (list . "cni") }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: moorings-cni}
rules:
- {apiGroups: [""], resources: [nodes], verbs: [get, list, watch, patch]}
- {apiGroups: [""], resources: [nodes/status], verbs: [patch]} # the condition NetworkUnavailable
- {apiGroups: [""], resources: [pods, namespaces], verbs: [get, list, watch]}
- {apiGroups: [""], resources: [events], verbs: [create, patch]}
- {apiGroups: [networking.k8s.io], resources: [networkpolicies], verbs: [list, watch]}
- {apiGroups: [policy.networking.k8s.io], resources: [clusternetworkpolicies], verbs: [get, list, watch]}
{{- if $cni.flows }}
- {apiGroups: [""], resources: [services], verbs: [list, watch]}
{{- end }}
{{- include "moorings.items" $cni.extraRules }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: moorings-cni, namespace: kube-system}
rules:
{{ include "moorings.readClusterFile" . }}
{{- if $cni.flows }}
- {apiGroups: [""], resources: [configmaps], resourceNames: [extension-apiserver-authentication], verbs: [list, watch]}
{{- end }}
- {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [list, watch]} # egress addresses
- {apiGroups: [""], resources: [configmaps], resourceNames: [moorings-pod-blocks], verbs: [get, update]}
---
# Also without `blockSize`: an upgrade that drops it is refused only after Helm would have deleted the nodes' claims.
apiVersion: v1
kind: ConfigMap
metadata: {name: moorings-pod-blocks, namespace: kube-system}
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
        - cni
        - serve
        - --from-cluster
        - --node-name=$(NODE_NAME)
        {{ include "moorings.argument" (print "--conf-dir=" $cni.confDir) }}
        {{ include "moorings.argument" (print "--bin-dir=" $cni.binDir) }}
        {{ include "moorings.argument" (print "--runtime-socket=" $runtimeSocket) }}
        {{- if $cni.flows }}
        - --flow-certificates=/etc/moorings-flows
        {{- end }}
        {{- include "moorings.status" $cni | nindent 8 }}
        securityContext: {privileged: true} # it enters pods' namespaces, and sets sysctls
        # The plugin on the host uses the same paths as the server in this container.
        volumeMounts:
        - {name: conf, mountPath: {{ quote $cni.confDir }}}
        - {name: bin, mountPath: {{ quote $cni.binDir }}}
        - {name: state, mountPath: /var/lib/moorings/cni}
        - {name: results, mountPath: /var/lib/cni/results}
        - {name: run, mountPath: /run/moorings-cni}
        - {name: netns, mountPath: /run/netns, mountPropagation: HostToContainer}
        - {name: runtime, mountPath: {{ dir $runtimeSocket | quote }}, mountPropagation: HostToContainer}
        {{- if $cni.flows }}
        - {name: flows, mountPath: /etc/moorings-flows, readOnly: true}
        {{- end }}
        {{- include "moorings.items" $cni.extraVolumeMounts | indent 8 }}
      volumes:
      - {name: conf, hostPath: {path: {{ quote $cni.confDir }}, type: DirectoryOrCreate}}
      - {name: bin, hostPath: {path: {{ quote $cni.binDir }}, type: DirectoryOrCreate}}
      - {name: state, hostPath: {path: /var/lib/moorings/cni, type: DirectoryOrCreate}}
      # A power cut can leave empty files there, with which containerd 1 never stops their sandboxes.
      - {name: results, hostPath: {path: /var/lib/cni/results, type: DirectoryOrCreate}}
      - {name: run, hostPath: {path: /run/moorings-cni, type: DirectoryOrCreate}}
      - {name: netns, hostPath: {path: /run/netns, type: DirectoryOrCreate}}
      # containerd may keep pods' namespaces here, too: netns_mounts_under_state_dir.
      - {name: runtime, hostPath: {path: {{ dir $runtimeSocket | quote }}, type: Directory}}
      {{- if $cni.flows }}
      - {name: flows, secret: {secretName: moorings-flows, optional: true}} # the pod network starts without it
      {{- end }}
      {{- include "moorings.items" $cni.extraVolumes | indent 6 }}
{{- end }}
