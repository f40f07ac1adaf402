{{/* NAMESPACE/NAME of the Secret with Ceph's key. */}}
{{- define "moorings.ceph.secret" -}}
{{- $secret := .Values.csi.parameters.secret | default (print "kube-system/" .Values.csi.backend) | toString }}
{{- if not (regexMatch "^[a-z0-9-]+/[a-z0-9.-]+$" $secret) }}{{ fail (printf "csi.parameters.secret: expected NAMESPACE/NAME, got %q" $secret) }}{{ end }}
{{- $secret }}
{{- end }}

{{/* The parameters of the StorageClass, as JSON: those that the driver takes only from there, and the Secret for each call. */}}
{{- define "moorings.ceph.classParameters" -}}
{{- $parameters := pick (include "moorings.csi.parameters" . | fromJson) "pool" "fsType" "encrypted" "keyDerivation" }}
{{- $secret := include "moorings.ceph.secret" . | splitList "/" }}
{{- $calls := list "provisioner" "controller-expand" "node-stage" }}
{{- if eq .Values.csi.backend "ceph" }}{{ $calls = concat $calls (list "controller-publish" "node-expand") }}{{ end }}
{{- range $calls }}
{{- $_ := set $parameters (printf "csi.storage.k8s.io/%s-secret-namespace" .) (first $secret) }}
{{- $_ := set $parameters (printf "csi.storage.k8s.io/%s-secret-name" .) (last $secret) }}
{{- end }}
{{- include "moorings.textMap" (mergeOverwrite $parameters .Values.csi.storageClass.parameters) }}
{{- end }}
