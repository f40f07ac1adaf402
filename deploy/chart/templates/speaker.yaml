{{- if include "moorings.hasSpeaker" . }}
{{- $speaker := .Values.speaker }}
{{- $component := list . "speaker" $speaker }}
{{ .Files.Get "crd/ipaddresspools.yaml" }}
---
{{ include "moorings.account" (list . "speaker") }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: moorings-speaker}
rules:
- {apiGroups: [""], resources: [nodes], verbs: [list, watch, patch]}
- {apiGroups: [""], resources: [services, namespaces], verbs: [list, watch]} # namespaces: egress addresses
- {apiGroups: [""], resources: [events], verbs: [create, patch]}
- {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}
{{- if include "moorings.servesMetalLB" . }}
- {apiGroups: [metal.moorings.dev], resources: [ipaddresspools], verbs: [list, watch]}
{{- end }}
{{- include "moorings.items" $speaker.extraRules }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: moorings-speaker, namespace: kube-system}
rules:
{{ include "moorings.readClusterFile" . }}
- {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, list, watch, create, update]} # which node has an address
{{- if include "moorings.servesMetalLB" . }}
- {apiGroups: [""], resources: [secrets], resourceNames: [moorings-bgp-passwords], verbs: [list, watch]}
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
        - cloud
        - speaker
        - --node-name=$(NODE_NAME)
        {{- include "moorings.status" $speaker | nindent 8 }}
        securityContext: {privileged: true} # raw sockets, rules and sysctls
        volumeMounts:
        - {name: bgp, mountPath: /run/moorings-speaker/bgp}
        {{- include "moorings.items" $speaker.extraVolumeMounts | indent 8 }}
      volumes:
      # One bird serves this pod and the CNI's: a router accepts only one session from each node.
      - {name: bgp, hostPath: {path: /run/moorings-cni/bgp, type: DirectoryOrCreate}}
      {{- include "moorings.items" $speaker.extraVolumes | indent 6 }}
{{- end }}
