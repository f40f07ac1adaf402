{{- define "moorings.metalLBKinds" -}}
[ipaddresspools, l2advertisements, bgpadvertisements, bgppeers, bfdprofiles, communities]
{{- end }}

{{- if include "moorings.servesMetalLB" . }}
{{- if not (lookup "v1" "Namespace" "" "metallb-system") }}
# It stays after an uninstall, because the objects in it are the administrator's.
apiVersion: v1
kind: Namespace
metadata:
  name: metallb-system
  annotations: {helm.sh/resource-policy: keep}
{{- end }}
---
# The cloud controller fills it with the passwords that BGPPeers refer to.
apiVersion: v1
kind: Secret
metadata: {name: moorings-bgp-passwords, namespace: kube-system}
type: moorings.dev/bgp-passwords
{{- range $name := list "cloud" "speaker" }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: moorings-{{ $name }}, namespace: metallb-system}
rules:
- {apiGroups: [metallb.io], resources: {{ include "moorings.metalLBKinds" $ }}, verbs: [list, watch]}
{{- if eq $name "cloud" }}
- {apiGroups: [metallb.io], resources: [ipaddresspools/status], verbs: [patch]}
- {apiGroups: [""], resources: [secrets], verbs: [list, watch]} # passwordSecret
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: moorings-{{ $name }}, namespace: metallb-system}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: moorings-{{ $name }}}
subjects: [{kind: ServiceAccount, name: moorings-{{ $name }}, namespace: {{ quote $.Release.Namespace }}}]
{{- end }}
{{- end }}
