{{- if and .Values.cni.enabled .Values.cni.flows }}
{{- $namespace := .Release.Namespace }}
{{- /* An upgrade keeps the certificate. Its CA signs nothing else, and the CA's key is discarded. */}}
{{- $data := (lookup "v1" "Secret" $namespace "moorings-flows").data }}
{{- if not $data }}
{{- $authority := genCA "moorings-flows-ca" 3650 }}
{{- $certificate := genSignedCert "moorings-flows" nil (list (printf "moorings-flows.%s.svc" $namespace)) 3650 $authority }}
{{- $data = dict "ca.crt" (b64enc $authority.Cert) "tls.crt" (b64enc $certificate.Cert) "tls.key" (b64enc $certificate.Key) }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "moorings.metadata" (list . "flows") | nindent 2 }}
type: kubernetes.io/tls
data: {{ toJson $data }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "moorings.metadata" (list . "flows") | nindent 2 }}
spec:
  selector:
    {{- include "moorings.selector" (list . "cni") | nindent 4 }}
  ports: [{name: https, port: 443, targetPort: 9648}]
---
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata: {name: v1alpha1.flows.moorings.dev}
spec:
  group: flows.moorings.dev
  version: v1alpha1
  groupPriorityMinimum: 100
  versionPriority: 100
  service: {namespace: {{ quote $namespace }}, name: moorings-flows, port: 443}
  caBundle: {{ index $data "ca.crt" }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: moorings:flow-viewer
  labels: {rbac.authorization.k8s.io/aggregate-to-view: "true"}
rules:
- {apiGroups: [flows.moorings.dev], resources: [flows], verbs: [watch]}
{{- end }}
