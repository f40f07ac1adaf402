{{- if and .Values.csi.enabled (include "moorings.csi.isCeph" .) }}
{{- if not .Values.csi.parameters.monitors }}{{ fail "set csi.parameters.monitors to Ceph's monitors, as in --set 'csi.parameters.monitors={192.0.2.1,192.0.2.2}'" }}{{ end }}
{{- if not (has (.Values.csi.parameters.client | default "kernel") (list "auto" "kernel")) }}
{{- fail "csi.parameters.client must be kernel: a user-space client would stop with the driver's pod, and running pods would lose their volumes" }}
{{- end }}
{{- $secret := include "moorings.ceph.secret" . | splitList "/" }}
# The sidecars pass the key on. A node's driver reads it to take its own ended clients off the blocklist.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: moorings-csi-ceph, namespace: {{ first $secret | quote }}}
rules:
- {apiGroups: [""], resources: [secrets], resourceNames: [{{ last $secret | quote }}], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: moorings-csi-ceph, namespace: {{ first $secret | quote }}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: moorings-csi-ceph}
subjects: [{kind: ServiceAccount, name: moorings-csi, namespace: {{ quote .Release.Namespace }}}]
{{- end }}
