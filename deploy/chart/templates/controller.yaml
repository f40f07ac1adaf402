{{- if include "moorings.hasController" . }}
{{- $controller := .Values.controller }}
{{- $component := list . "controller" $controller }}
{{ include "moorings.account" (list . "controller") }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: moorings-controller}
rules:
- {apiGroups: [moorings.dev], resources: [backendswaps], verbs: [get, list, watch, create, patch, delete]}
- {apiGroups: [moorings.dev], resources: [backendswaps/status], verbs: [patch]}
- {apiGroups: [""], resources: [nodes], verbs: [get, list, watch, patch]} # patch: cordons, and annotations at uninstall
- {apiGroups: [""], resources: [pods], verbs: [get, list]}
- {apiGroups: [""], resources: [events], verbs: [create, patch, list]} # list: failed liveness probes
- {apiGroups: [networking.k8s.io], resources: [servicecidrs], resourceNames: [kubernetes], verbs: [get]}
- {apiGroups: [apps], resources: [daemonsets], resourceNames: [moorings-cni, moorings-proxy], verbs: [get]}
# What a swap takes away, and whether the workloads stay healthy.
- {apiGroups: [""], resources: [namespaces, services, persistentvolumeclaims, replicationcontrollers], verbs: [list]}
- {apiGroups: [apps], resources: [deployments, replicasets, statefulsets, daemonsets], verbs: [list]}
- {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list]}
- {apiGroups: [networking.k8s.io], resources: [networkpolicies, ingresses], verbs: [list]}
- {apiGroups: [batch], resources: [jobs], verbs: [list]}
- {apiGroups: [policy.networking.k8s.io], resources: [clusternetworkpolicies], verbs: [list]}
{{- if include "moorings.migrates" . }}
- {apiGroups: [""], resources: [pods/eviction], verbs: [create]}
{{- end }}
{{- include "moorings.items" $controller.extraRules }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: moorings-controller, namespace: kube-system}
rules:
- {apiGroups: [""], resources: [configmaps, secrets], resourceNames: [moorings], verbs: [get, patch]}
- {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [moorings-swap-controller], verbs: [get, update]}
{{- if .Values.proxy.enabled }}
# The Service that verifies a new proxy.
- {apiGroups: [""], resources: [services], verbs: [get, create, delete]}
- {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [create, delete]}
{{- end }}
{{- if include "moorings.migrates" . }}
# The pods and Services that verify a node after its drain, or chained plugins.
- {apiGroups: [""], resources: [pods, services], verbs: [create, delete]}
- {apiGroups: [""], resources: [events], verbs: [list]}
{{- end }}
---
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata: {name: moorings-swap-controller, namespace: kube-system}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "moorings.metadata" $component | nindent 2 }}
spec:
  replicas: 1
  strategy: {type: Recreate} # it has a port of the host
  selector:
    matchLabels:
      {{- include "moorings.selector" $component | nindent 6 }}
  template:
    metadata:
      {{- include "moorings.podMetadata" $component | nindent 6 }}
    spec:
      {{- include "moorings.controllerPodSpec" $component | nindent 6 }}
      containers:
      - {{ include "moorings.container" $component | indent 8 | trim }}
        args:
        - chart
        - controller
        {{- include "moorings.controllerArgs" . | nindent 8 }}
        {{- if include "moorings.migrates" . }}
        - --migration
        {{- end }}
        {{- include "moorings.status" $controller | nindent 8 }}
        {{- include "moorings.unprivileged" . | nindent 8 }}
        volumeMounts:
        - {name: values, mountPath: /etc/moorings, readOnly: true}
        {{- include "moorings.items" $controller.extraVolumeMounts | indent 8 }}
      volumes:
      - {name: values, secret: {secretName: moorings-values}}
      {{- include "moorings.items" $controller.extraVolumes | indent 6 }}
{{- range $verb, $hook := dict "apply" "post-upgrade,post-rollback" "uninstall" "pre-delete" }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "moorings.metadata" (list $ $verb) | nindent 2 }}
  annotations:
    helm.sh/hook: {{ $hook }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 3600 # a failed one stays for its log
  template:
    spec:
      {{- include "moorings.controllerPodSpec" $component | nindent 6 }}
      {{- if not $controller.tolerations }}
      - {key: node.kubernetes.io/unschedulable, operator: Exists, effect: NoSchedule} # all nodes may be drained
      {{- end }}
      restartPolicy: Never
      containers:
      - {{ include "moorings.container" $component | indent 8 | trim }}
        {{- include "moorings.unprivileged" $ | nindent 8 }}
        args:
        - chart
        - {{ $verb }}
        {{- if eq $verb "apply" }}
        {{- include "moorings.controllerArgs" $ | nindent 8 }}
        - --timeout={{ $controller.swapTimeoutSeconds }}
        {{- range $name := list "cni" "proxy" }}{{ if (get $.Values $name).enabled }}
        - --daemon-set=moorings-{{ $name }}
        {{- end }}{{ end }}
        volumeMounts: [{name: values, mountPath: /etc/moorings, readOnly: true}]
      volumes: [{name: values, secret: {secretName: moorings-values}}]
        {{- else }}
        {{- include "moorings.ports" $ | nindent 8 }}
        {{- if include "moorings.hasSpeaker" $ }}
        - --port=cloud
        {{- end }}
        {{- end }}
{{- end }}
{{- end }}
