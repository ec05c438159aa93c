{{- include "holdfast.generate" . -}}
{{- if .Values.webhook.enabled }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: {{ .Release.Namespace }}-{{ include "holdfast.fullname" . }}
  labels: {{- include "holdfast.labels" . | nindent 4 }}
  {{- with .Values.webhook.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
webhooks:
  - name: orphans.holdfast.io
    admissionReviewVersions: [v1]
    sideEffects: None
    # Flink must be able to start while Holdfast is unavailable.
    failurePolicy: Ignore
    timeoutSeconds: {{ int .Values.webhook.timeoutSeconds }}
    clientConfig:
      service:
        name: {{ include "holdfast.fullname" . }}
        namespace: {{ .Release.Namespace }}
        path: /admission
        port: {{ int .Values.service.port }}
      {{- with .Values.webhook.caBundle | default (.Values.generated.ownCa | default "" | b64enc) }}
      caBundle: {{ . }}
      {{- end }}
    namespaceSelector:
      {{- if .Values.webhook.namespaceSelector }}
      {{- toYaml .Values.webhook.namespaceSelector | nindent 6 }}
      {{- else }}
      matchExpressions:
        - key: kubernetes.io/metadata.name
          operator: NotIn
          values: [kube-system, {{ .Release.Namespace }}]
      {{- end }}
    rules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [CREATE]
        resources: [deployments]
        scope: Namespaced
      - apiGroups: [flink.apache.org]
        apiVersions: [v1beta1]
        operations: [CREATE]
        resources: [flinkdeployments, flinkbluegreendeployments]
        scope: Namespaced
{{- end }}
