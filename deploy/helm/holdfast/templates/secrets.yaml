{{- include "holdfast.generate" . -}}
{{- with .Values.generated.tls }}
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ include "holdfast.tlsSecret" $ }}
  namespace: {{ $.Release.Namespace }}
  {{- include "holdfast.generatedMetadata" (dict "root" $) | nindent 2 }}
data: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.generated.access }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "holdfast.accessSecret" $ }}
  namespace: {{ $.Release.Namespace }}
  {{- include "holdfast.generatedMetadata" (dict "root" $) | nindent 2 }}
data: {{- toYaml . | nindent 2 }}
{{- end }}
