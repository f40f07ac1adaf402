{{- if or (include "moorings.hasController" .) .Values.cloudController.enabled }}
# A Secret, because parameters may have passwords.
apiVersion: v1
kind: Secret
metadata:
  {{- include "moorings.metadata" (list . "values") | nindent 2 }}
data:
  cluster.yaml: {{ include "moorings.clusterFile" . | b64enc }}
{{- end }}
{{- if include "moorings.hasController" . }}
---
# The controller fills these two, and swaps change them. Helm leaves alone what it did not write.
apiVersion: v1
kind: ConfigMap
metadata: {name: moorings, namespace: kube-system}
---
apiVersion: v1
kind: Secret
metadata: {name: moorings, namespace: kube-system}
---
{{ .Files.Get "crd/backendswaps.yaml" }}
{{- end }}
