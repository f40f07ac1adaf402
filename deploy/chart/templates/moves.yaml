{{- /* `dig`, because `helm upgrade --reuse-values` from an earlier release has no such section. */}}
{{- if dig "moves" "enabled" false .Values.AsMap }}
{{- $moves := .Values.moves }}
{{- $component := list . "moves" $moves }}
{{ .Files.Get "crd/volumemoves.yaml" }}
---
{{ include "moorings.account" (list . "moves") }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: moorings-moves}
rules:
- {apiGroups: [storage.moorings.dev], resources: [volumemoves], verbs: [get, list, watch, update, patch, delete]}
- {apiGroups: [storage.moorings.dev], resources: [volumemoves/status, volumemoves/finalizers], verbs: [get, update, patch]}
- {apiGroups: [""], resources: [persistentvolumes], verbs: [list, watch, patch]}
- {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [list, watch, create, patch, delete]}
- {apiGroups: [""], resources: [persistentvolumeclaims/status], verbs: [patch]}
- {apiGroups: [""], resources: [pods], verbs: [list, watch, create, delete]}
- {apiGroups: [""], resources: [events], verbs: [create, patch]}
- {apiGroups: [""], resources: [namespaces], verbs: [get]}
- {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [list, watch]}
- {apiGroups: [policy], resources: [poddisruptionbudgets/status], verbs: [update]}
- {apiGroups: [apps], resources: [statefulsets], verbs: [get, create, patch, delete]} # for their claim templates
- {apiGroups: [snapshot.storage.k8s.io], resources: [volumesnapshots], verbs: [get]}
# The account of each move's pods, and the policy that guards its claim.
- {apiGroups: [""], resources: [serviceaccounts], verbs: [get, create, delete]}
- {apiGroups: [rbac.authorization.k8s.io], resources: [roles, rolebindings], verbs: [get, create, delete]}
- {apiGroups: [admissionregistration.k8s.io], resources: [validatingadmissionpolicies, validatingadmissionpolicybindings], verbs: [get, create, delete]}
# Where a new volume and its pods can be.
- {apiGroups: [""], resources: [nodes, replicationcontrollers], verbs: [list, watch]}
- {apiGroups: [storage.k8s.io], resources: [storageclasses, csidrivers, csinodes, csistoragecapacities, volumeattributesclasses], verbs: [list, watch]}
- {apiGroups: [apps], resources: [deployments, replicasets, statefulsets, daemonsets], verbs: [list, watch]}
- {apiGroups: [batch], resources: [jobs, cronjobs], verbs: [list, watch]}
{{- include "moorings.items" $moves.extraRules }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: moorings-moves, namespace: kube-system}
rules:
- {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [moorings-move-controller], verbs: [get, update]}
---
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata: {name: moorings-move-controller, namespace: kube-system}
---
# Whoever may create pods in a namespace can use a mover's account, and the rest of the status tells the controller what to create.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: moorings-movers}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - {apiGroups: [storage.moorings.dev], apiVersions: ["*"], operations: [UPDATE], resources: [volumemoves/status]}
  matchConditions:
  - name: movers
    expression: request.userInfo.username.startsWith('system:serviceaccount:' + request.namespace + ':move-')
  variables:
  - {name: before, expression: "has(oldObject.status) ? dyn(oldObject.status) : {}"}
  - {name: after, expression: "has(object.status) ? dyn(object.status) : {}"}
  validations:
  - expression: >-
      variables.after.all(key, key in ['sender', 'receiver'] || (key in variables.before && variables.before[key] == variables.after[key])) &&
      variables.before.all(key, key in variables.after)
    message: a mover may change only status.sender and status.receiver
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: moorings-movers}
spec: {policyName: moorings-movers, validationActions: [Deny]}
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
        - moves
        {{ include "moorings.argument" (print "--image=" (include "moorings.image" .)) }}
        - --pull-policy={{ .Values.image.pullPolicy }}
        {{- range .Values.imagePullSecrets }}
        {{ include "moorings.argument" (print "--pull-secret=" .name) }}
        {{- end }}
        {{ include "moorings.argument" (print "--resources=" (toJson ($moves.moverResources | default dict))) }}
        {{- include "moorings.status" $moves | nindent 8 }}
        {{- include "moorings.unprivileged" . | nindent 8 }}
        volumeMounts: {{ $moves.extraVolumeMounts | default list | toJson }}
      volumes: {{ $moves.extraVolumes | default list | toJson }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "moorings.metadata" (list . "moves-ended") | nindent 2 }}
  annotations:
    helm.sh/hook: pre-delete
    helm.sh/hook-weight: "-1" # before the nodes clean up
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 3600
  template:
    spec:
      {{- include "moorings.controllerPodSpec" $component | nindent 6 }}
      {{- if not $moves.tolerations }}
      - {key: node.kubernetes.io/unschedulable, operator: Exists, effect: NoSchedule} # all nodes may be drained
      {{- end }}
      restartPolicy: Never
      containers:
      - {{ include "moorings.container" $component | indent 8 | trim }}
        {{- include "moorings.unprivileged" . | nindent 8 }}
        args: [chart, moves-ended]
{{- else if and .Release.IsUpgrade (.Capabilities.APIVersions.Has "storage.moorings.dev/v1alpha1/VolumeMove") }}
{{- if lookup "apps/v1" "Deployment" .Release.Namespace "moorings-moves" }}
{{- range (lookup "storage.moorings.dev/v1alpha1" "VolumeMove" "" "").items }}
{{- if .metadata.finalizers }}
{{- fail (printf "moves.enabled is false, but the VolumeMove %s/%s has not ended: wait for it, or cancel it" .metadata.namespace .metadata.name) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
