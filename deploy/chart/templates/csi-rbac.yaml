{{- if .Values.csi.enabled }}
{{ include "moorings.account" (list . "csi" .Release.Namespace) }}
---
# Nearly all of this is for upstream's sidecars.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: moorings-csi}
rules:
- {apiGroups: [""], resources: [persistentvolumes], verbs: [get, list, watch, create, patch, update, delete]}
- {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [get, list, watch, update, patch]}
- {apiGroups: [""], resources: [nodes], verbs: [get, list, watch]}
- {apiGroups: [""], resources: [events], verbs: [list, watch, create, update, patch]}
- {apiGroups: [storage.k8s.io], resources: [storageclasses, csinodes, volumeattachments, volumeattributesclasses], verbs: [get, list, watch]}
{{- if include "moorings.csi.attaches" . }}
{{- if not (include "moorings.csi.isCeph" .) }}
- {apiGroups: [""], resources: [namespaces], verbs: [get, list]} # disks are labelled with the UID of kube-system
{{- end }}
- {apiGroups: [storage.k8s.io], resources: [volumeattachments, volumeattachments/status], verbs: [patch]}
{{- end }}
{{- if include "moorings.csi.resizes" . }}
- {apiGroups: [""], resources: [pods], verbs: [get, list, watch]}
- {apiGroups: [""], resources: [persistentvolumeclaims/status], verbs: [update, patch]}
{{- end }}
{{- if .Values.csi.snapshots }}
- {apiGroups: [snapshot.storage.k8s.io], resources: [volumesnapshots], verbs: [get, list, watch, update]}
- {apiGroups: [snapshot.storage.k8s.io], resources: [volumesnapshotclasses], verbs: [get, list, watch]}
- {apiGroups: [snapshot.storage.k8s.io], resources: [volumesnapshotcontents], verbs: [get, list, watch, update, patch]}
- {apiGroups: [snapshot.storage.k8s.io], resources: [volumesnapshotcontents/status], verbs: [update, patch]}
{{- end }}
{{- with .Values.csi.secrets }}
- {apiGroups: [""], resources: [secrets], resourceNames: {{ toJson . }}, verbs: [get]}
{{- end }}
{{- include "moorings.items" .Values.csi.extraRules }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: moorings-csi, namespace: {{ quote .Release.Namespace }}}
{{- if include "moorings.csi.isLocal" . }}
rules:
- {apiGroups: [storage.k8s.io], resources: [csistoragecapacities], verbs: [get, list, watch, create, update, patch, delete]}
- {apiGroups: [""], resources: [pods], verbs: [get]} # the owner of those
{{- end }}
{{- end }}
