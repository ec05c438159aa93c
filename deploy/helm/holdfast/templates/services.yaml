{{- $port := dict "name" (ternary "https" "http" .Values.tls.enabled) "port" (int .Values.service.port) "targetPort" "rpc" "protocol" "TCP" -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "holdfast.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "holdfast.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  {{- include "holdfast.ipFamilies" . }}
  selector: {{- include "holdfast.selector" . | nindent 4 }}
  ports:
    - {{ toYaml $port | nindent 6 | trim }}
    {{- /* Other types would expose the port outside the cluster. */}}
    {{- if and .Values.door.enabled (eq .Values.service.type "ClusterIP") }}
    - {name: zookeeper, port: {{ int .Values.door.port }}, targetPort: zookeeper, protocol: TCP}
    {{- end }}
---
# Gives each replica the DNS name that it advertises to the other replicas and to clients.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "holdfast.fullname" . }}-replicas
  namespace: {{ .Release.Namespace }}
  labels: {{- include "holdfast.labels" . | nindent 4 }}
    app.kubernetes.io/component: replicas
spec:
  clusterIP: None
  {{- include "holdfast.ipFamilies" . }}
  publishNotReadyAddresses: true
  selector: {{- include "holdfast.selector" . | nindent 4 }}
  ports:
    - {{ toYaml $port | nindent 6 | trim }}
    {{- if .Values.door.enabled }}
    - {name: zookeeper, port: {{ int .Values.door.port }}, targetPort: zookeeper, protocol: TCP}
    {{- end }}
