{{- if .Values.cloudController.enabled }}
{{- if eq .Values.cloud.backend "none" }}{{ fail "cloudController.enabled needs cloud.backend: metal, gce or aws" }}{{ end }}
{{- $cloud := .Values.cloudController }}
{{- $component := list . "cloud" $cloud }}
{{ include "moorings.account" (list . "cloud") }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: moorings-cloud}
rules:
- {apiGroups: [""], resources: [services], verbs: [get, list, watch, patch]}
- {apiGroups: [""], resources: [services/status], verbs: [patch]}
- {apiGroups: [""], resources: [events], verbs: [create, patch]}
{{- if include "moorings.hasSpeaker" . }}
- {apiGroups: [""], resources: [nodes, namespaces], verbs: [list, watch]}
- {apiGroups: [metal.moorings.dev], resources: [ipaddresspools], verbs: [list, watch]}
- {apiGroups: [metal.moorings.dev], resources: [ipaddresspools/status], verbs: [patch]}
- {apiGroups: [apiextensions.k8s.io], resources: [customresourcedefinitions], resourceNames: [ipaddresspools.metal.moorings.dev], verbs: [get]}
{{- if include "moorings.servesMetalLB" . }}
- {apiGroups: [""], resources: [namespaces], resourceNames: [metallb-system], verbs: [get]}
# It creates the kinds that a real MetalLB has not left behind. RBAC can't limit `create` to names.
- {apiGroups: [apiextensions.k8s.io], resources: [customresourcedefinitions], verbs: [create]}
- apiGroups: [apiextensions.k8s.io]
  resources: [customresourcedefinitions]
  resourceNames:
  {{- range include "moorings.metalLBKinds" . | fromYamlArray }}
  - {{ . }}.metallb.io
  {{- end }}
  verbs: [get, update]
{{- end }}
{{- else }}
- {apiGroups: [""], resources: [nodes], verbs: [get, list, watch, patch, delete]}
- {apiGroups: [""], resources: [nodes/status], verbs: [patch]}
- {apiGroups: [""], resources: [namespaces], resourceNames: [kube-system], verbs: [get]}
{{- end }}
{{- include "moorings.items" $cloud.extraRules }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: moorings-cloud, namespace: kube-system}
rules:
- {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create]}
- {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [cloud-controller-manager], verbs: [get, update]}
{{- if include "moorings.hasSpeaker" . }}
- {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, list, delete]} # those of addresses that are gone
{{- if include "moorings.servesMetalLB" . }}
- {apiGroups: [""], resources: [secrets], resourceNames: [moorings-bgp-passwords], verbs: [list, watch, update]}
{{- end }}
{{- else }}
- {apiGroups: [""], resources: [configmaps], verbs: [create, get, patch]} # notes of calls that are under way
{{- end }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "moorings.metadata" $component | nindent 2 }}
spec:
  replicas: {{ $cloud.replicas }}
  strategy: {rollingUpdate: {maxSurge: 0, maxUnavailable: 1}} # it has a port of the host
  selector:
    matchLabels:
      {{- include "moorings.selector" $component | nindent 6 }}
  template:
    metadata:
      {{- include "moorings.podMetadata" $component | nindent 6 }}
        moorings.dev/values: {{ toJson (list .Values.clusterName .Values.cloud .Values.network.podCIDRs .Values.services.CIDRs) | sha256sum | trunc 8 | quote }}
    spec:
      {{- include "moorings.controllerPodSpec" $component | nindent 6 }}
      containers:
      - {{ include "moorings.container" $component | indent 8 | trim }}
        args:
        - cloud
        - run
        - --config=/etc/moorings/cluster.yaml
        {{- include "moorings.status" $cloud | nindent 8 }}
        {{- include "moorings.unprivileged" . | nindent 8 }}
        volumeMounts:
        - {name: values, mountPath: /etc/moorings, readOnly: true}
        {{- include "moorings.items" $cloud.extraVolumeMounts | indent 8 }}
      volumes:
      - {name: values, secret: {secretName: moorings-values}}
      {{- include "moorings.items" $cloud.extraVolumes | indent 6 }}
{{- end }}
