{{- include "holdfast.check" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "holdfast.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "holdfast.labels" . | nindent 4 }}
data:
  holdfastd.yaml: |
    {{- include "holdfast.settings" . | nindent 4 | replace "    \n" "" }}
  {{- if and .Values.access.enabled (include "holdfast.flinkNamespaces" .) }}
  flink-access: |
    {{- include "holdfast.flinkRules" . | trim | nindent 4 }}
  {{- end }}
