{{/* The helpers take (list $ NAME) or (list $ NAME VALUES): the component's name, and its section of the values. */}}

{{/* A value as text. Helm reads a file's numbers as floats, which `toString` and `quote` write as 2e+06. */}}
{{- define "moorings.text" -}}
{{- if kindIs "string" . }}{{ . }}{{ else }}{{ toJson . }}{{ end -}}
{{- end }}

{{- define "moorings.textMap" -}}
{{- $texts := dict }}
{{- range $name, $value := . }}{{ $_ := set $texts $name (include "moorings.text" $value) }}{{ end }}
{{- toJson $texts }}
{{- end }}

{{/* An entry of `args` in which the kubelet expands no $(VARIABLE). */}}
{{- define "moorings.argument" -}}
- {{ replace "$" "$$" . | toJson }}
{{- end }}

{{- define "moorings.hasSpeaker" -}}
{{- if and .Values.cloudController.enabled (eq .Values.cloud.backend "metal") }}true{{ end -}}
{{- end }}

{{- define "moorings.servesMetalLB" -}}
{{- if and (include "moorings.hasSpeaker" .) (.Values.cloud.parameters | default dict).metallb }}true{{ end -}}
{{- end }}

{{- define "moorings.hasController" -}}
{{- if or .Values.cni.enabled .Values.proxy.enabled (include "moorings.hasSpeaker" .) }}true{{ end -}}
{{- end }}

{{- define "moorings.clusterFile" -}}
{{- $network := deepCopy .Values.network -}}
{{- $services := deepCopy .Values.services -}}
{{- if not $network.podCIDRs }}{{ fail "set network.podCIDRs to the cluster's pod range, as in --set 'network.podCIDRs={10.244.0.0/16}'" }}{{ end -}}
{{- if not .Values.cni.enabled }}{{ $network = dict "backend" "external" "podCIDRs" $network.podCIDRs }}{{ end -}}
{{- if not .Values.proxy.enabled }}{{ $services = dict "backend" "external" "CIDRs" $services.CIDRs }}{{ end -}}
{{- if not $services.CIDRs }}{{ $_ := unset $services "CIDRs" }}{{ end -}}
{{- if not (and .Values.proxy.enabled .Values.proxy.dns) }}{{ $_ := set $services "dns" (dict "backend" "external") }}{{ end -}}
{{- $cloud := ternary .Values.cloud (dict "backend" "none") .Values.cloudController.enabled -}}
{{- toJson (dict "metadata" (dict "name" .Values.clusterName) "network" $network "services" $services "cloud" $cloud "storage" list) -}}
{{- end }}

{{- define "moorings.selector" -}}
app.kubernetes.io/name: moorings
app.kubernetes.io/component: {{ index . 1 }}
{{- end }}

{{- define "moorings.metadata" -}}
{{- $root := index . 0 -}}
name: moorings-{{ index . 1 }}
namespace: {{ quote $root.Release.Namespace }}
labels:
  {{- include "moorings.selector" . | nindent 2 }}
  app.kubernetes.io/instance: {{ quote $root.Release.Name }}
  app.kubernetes.io/version: {{ $root.Chart.AppVersion | quote }}
{{- end }}

{{- define "moorings.podMetadata" -}}
{{- $values := index . 2 -}}
labels:
  {{- include "moorings.selector" . | nindent 2 }}
{{- $defaults := dict "prometheus.io/scrape" "true" "prometheus.io/port" (toString $values.statusPort) }}
annotations:
  {{- merge (include "moorings.textMap" $values.podAnnotations | fromJson) $defaults | toYaml | nindent 2 }}
{{- end }}

{{/* Takes (list AFFINITY LABEL). Terms are alternatives, so each of them has to require the label. */}}
{{- define "moorings.requireLabel" -}}
{{- $affinity := deepCopy (first .) }}
{{- $exists := dict "key" (last .) "operator" "Exists" }}
{{- $nodes := $affinity.nodeAffinity | default dict }}
{{- $required := $nodes.requiredDuringSchedulingIgnoredDuringExecution | default dict }}
{{- $terms := $required.nodeSelectorTerms | default (list dict) }}
{{- range $terms }}{{ $_ := set . "matchExpressions" (append (.matchExpressions | default list) $exists) }}{{ end }}
{{- $_ := set $nodes "requiredDuringSchedulingIgnoredDuringExecution" (dict "nodeSelectorTerms" $terms) }}
{{- set $affinity "nodeAffinity" $nodes | toJson }}
{{- end }}

{{/* Takes $. k3s and RKE2 both serve k3s' Addons. Source of the path: k3s, pkg/agent/config. */}}
{{- define "moorings.runtimeSocket" -}}
{{- if .Values.cni.runtimeSocket }}{{ .Values.cni.runtimeSocket }}
{{- else if .Capabilities.APIVersions.Has "k3s.cattle.io/v1" }}/run/k3s/containerd/containerd.sock
{{- else }}/run/containerd/containerd.sock{{ end -}}
{{- end }}

{{/* All pods use the host's network: they have to start before the pod network does. */}}
{{- define "moorings.podSpec" -}}
{{- $root := index . 0 -}}
{{- $values := index . 2 -}}
serviceAccountName: moorings-{{ index . 1 }}
hostNetwork: true
enableServiceLinks: false
{{- $labels := merge (dict "kubernetes.io/os" "linux") ($values.nodeSelector | default dict) }}
{{- $affinity := $values.affinity | default dict }}
{{- /* kubeadm leaves this label's value empty, while k3s and RKE2 set it to "true". */}}
{{- $role := "node-role.kubernetes.io/control-plane" }}
{{- if and (hasKey $labels $role) (eq (get $labels $role | toString) "") }}
{{- $labels = omit $labels $role }}
{{- $affinity = include "moorings.requireLabel" (list $affinity $role) | fromJson }}
{{- end }}
nodeSelector: {{ include "moorings.textMap" $labels }}
{{- with $affinity }}
affinity: {{ toJson . }}
{{- end }}
{{- with $root.Values.imagePullSecrets }}
imagePullSecrets: {{ toJson . }}
{{- end }}
{{- end }}

{{- define "moorings.nodePodSpec" -}}
{{ include "moorings.podSpec" . }}
priorityClassName: system-node-critical
tolerations: {{ (index . 2).tolerations | default (list (dict "operator" "Exists")) | toJson }}
{{- end }}

{{/* These run on nodes that are not Ready yet, but leave one that is cordoned or unreachable. */}}
{{- define "moorings.controllerPodSpec" -}}
{{ include "moorings.podSpec" . }}
priorityClassName: system-cluster-critical
{{- with (index . 2).tolerations }}
tolerations: {{ toJson . }}
{{- else }}
tolerations:
- {key: node-role.kubernetes.io/control-plane, operator: Exists, effect: NoSchedule}
- {key: node-role.kubernetes.io/etcd, operator: Exists}
- {key: CriticalAddonsOnly, operator: Exists}
- {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoSchedule}
- {key: node.kubernetes.io/network-unavailable, operator: Exists, effect: NoSchedule}
- {key: node.cloudprovider.kubernetes.io/uninitialized, operator: Exists, effect: NoSchedule}
{{- end }}
{{- end }}

{{- define "moorings.apiEnv" -}}
{{- with .Values.apiServer.host }}
- {name: KUBERNETES_SERVICE_HOST, value: {{ quote . }}}
- {name: KUBERNETES_SERVICE_PORT, value: {{ quote $.Values.apiServer.port }}}
{{- end }}
{{- end }}

{{- define "moorings.image" -}}
{{- printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion | include "moorings.text") -}}
{{- end }}

{{- define "moorings.container" -}}
{{- $root := index . 0 -}}
{{- $values := index . 2 -}}
name: {{ index . 1 }}
image: {{ include "moorings.image" $root | quote }}
imagePullPolicy: {{ $root.Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
resources: {{ $values.resources | default dict | toJson }}
{{- with $values.envFrom }}
envFrom: {{ toJson . }}
{{- end }}
env:
- {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
- {name: HOST_IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
{{- include "moorings.apiEnv" $root }}
{{- include "moorings.items" $values.extraEnv }}
{{- end }}

{{- define "moorings.items" -}}
{{- range . }}
- {{ toJson . }}
{{- end }}
{{- end }}

{{/* Takes a component's values, and follows its `args`. */}}
{{- define "moorings.status" -}}
- "--status-address=[$(HOST_IP)]:{{ .statusPort }}"
{{- include "moorings.items" .extraArgs }}
ports: [{name: status, containerPort: {{ .statusPort }}}]
startupProbe: {httpGet: {path: /livez, port: status}, periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 150}
livenessProbe: {httpGet: {path: /livez, port: status}, periodSeconds: 20, timeoutSeconds: 10, failureThreshold: 6}
readinessProbe: {httpGet: {path: /readyz, port: status}, periodSeconds: 5, timeoutSeconds: 5}
{{- end }}

{{- define "moorings.unprivileged" -}}
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
  seccompProfile: {type: RuntimeDefault}
{{- end }}

{{/* The account, and the bindings of its ClusterRole and of its Role in a namespace, by default kube-system. */}}
{{- define "moorings.account" -}}
{{- $root := index . 0 -}}
{{- $name := printf "moorings-%s" (index . 1) -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "moorings.metadata" . | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: {{ $name }}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $name }}}
subjects: [{kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote $root.Release.Namespace }}}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: {{ $name }}, namespace: {{ slice . 2 | first | default "kube-system" | quote }}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects: [{kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote $root.Release.Namespace }}}]
{{- end }}

{{- define "moorings.readClusterFile" -}}
- {apiGroups: [""], resources: [configmaps], resourceNames: [moorings], verbs: [get, list, watch]}
- {apiGroups: [""], resources: [secrets], resourceNames: [moorings], verbs: [get]}
{{- end }}

{{- define "moorings.controllerArgs" -}}
- --config=/etc/moorings/cluster.yaml
{{- include "moorings.ports" . }}
{{- end }}

{{- define "moorings.ports" -}}
{{- if .Values.cni.enabled }}
- --port=network
{{- end }}
{{- if .Values.proxy.enabled }}
- --port=services
{{- end }}
{{- end }}

{{- define "moorings.migrates" -}}
{{- if and .Values.cni.enabled (or .Values.controller.migration (.Values.network.parameters | default dict).chained) }}true{{ end -}}
{{- end }}
