{{- if .Values.metrics.podMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "moorings.metadata" (list . "metrics") | nindent 2 }}
spec:
  selector: {matchLabels: {app.kubernetes.io/name: moorings}}
  podMetricsEndpoints: [{port: status}]
{{- end }}
