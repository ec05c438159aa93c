{{- include "holdfast.generate" . -}}
{{- include "holdfast.checkRemovedNamespaces" . -}}
{{- $name := printf "%s-flink" (include "holdfast.fullname" .) -}}
{{- $account := include "holdfast.flinkAccount" . -}}
{{- $audience := include "holdfast.audience" . -}}
{{- range $space := include "holdfast.flinkNamespaces" . | splitList "," | compact }}
{{- if and $.Values.tls.enabled (not $.Values.generated.ca) }}
{{- fail (printf "flink.namespaces: the CA is unknown, because the chart cannot read the key ca.crt of the Secret %s. Set tls.caCertificate, or run helm template with --dry-run=server" (include "holdfast.tlsSecret" $)) }}
{{- end }}
{{- if and (ne $space $.Release.Namespace) (include "holdfast.isMissing" (dict "root" $ "found" (lookup "v1" "Namespace" "" $space))) }}
---
apiVersion: v1
kind: Namespace
metadata:
  name: {{ $space | quote }}
  {{- include "holdfast.generatedMetadata" (dict "root" $ "order" -1) | nindent 2 }}
{{- end }}
{{- if and $.Values.rbac.create (include "holdfast.isMissing" (dict "root" $ "found" (lookup "v1" "ServiceAccount" $space $account))) }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $account | quote }}
  namespace: {{ $space | quote }}
  {{- include "holdfast.generatedMetadata" (dict "root" $) | nindent 2 }}
{{- if not (lookup "rbac.authorization.k8s.io/v1" "Role" $space $name) }}
---
# The permissions of a JobManager on native Kubernetes.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  namespace: {{ $space | quote }}
  {{- include "holdfast.generatedMetadata" (dict "root" $) | nindent 2 }}
rules:
  - apiGroups: [""]
    resources: [pods, configmaps]
    verbs: [get, list, watch, create, update, patch, delete]
  - apiGroups: [""]
    resources: [services]
    verbs: [get]
  - apiGroups: [apps]
    resources: [deployments]
    verbs: [get, delete]
  - apiGroups: [apps]
    resources: [deployments/finalizers]
    verbs: [update]
  - apiGroups: [apps]
    resources: [replicasets]
    verbs: [get]
{{- end }}
{{- $binding := printf "%s-%s" $name $account }}
{{- if not (lookup "rbac.authorization.k8s.io/v1" "RoleBinding" $space $binding) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $binding }}
  namespace: {{ $space | quote }}
  {{- include "holdfast.generatedMetadata" (dict "root" $) | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $account | quote }}, namespace: {{ $space | quote }}}
{{- end }}
{{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ $space | quote }}
  labels: {{- include "holdfast.labels" $ | nindent 4 }}
data:
  {{- with $.Values.generated.ca }}
  ca.crt: {{ quote . }}
  {{- end }}
  options: |
    -Dkubernetes.namespace={{ $space }}
    -Dkubernetes.service-account={{ $account }}
    -Dhigh-availability.type=io.holdfast.flink.HoldfastHaServicesFactory
    -Dholdfast.endpoints={{ include "holdfast.endpoint" $ }}
    -Dholdfast.namespace={{ $space }}
    {{- if $.Values.tls.enabled }}
    -Dholdfast.security.ca-file=/var/run/holdfast/ca.crt
    {{- end }}
    {{- if $audience }}
    -Dholdfast.security.token-file=/var/run/holdfast/token
    {{- end }}
  pod-template.yaml: |
    apiVersion: v1
    kind: Pod
    metadata:
      name: pod-template
    spec:
      {{- with $.Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      initContainers:
        - name: holdfast-plugin
          image: {{ include "holdfast.image" $ | quote }}
          imagePullPolicy: {{ $.Values.image.pullPolicy }}
          command: [cp, /usr/local/share/java/holdfast-flink.jar, /plugin/]
          resources:
            requests: {cpu: 10m, memory: 16Mi}
            limits: {cpu: 500m, memory: 64Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: holdfast-plugin, mountPath: /plugin}
      containers:
        - name: flink-main-container
          volumeMounts:
            - {name: holdfast-plugin, mountPath: /opt/flink/lib/holdfast-flink.jar, subPath: holdfast-flink.jar, readOnly: true}
            {{- if or $.Values.tls.enabled $audience }}
            - {name: holdfast-credentials, mountPath: /var/run/holdfast, readOnly: true}
            {{- end }}
      volumes:
        - name: holdfast-plugin
          emptyDir: {}
        {{- if or $.Values.tls.enabled $audience }}
        - name: holdfast-credentials
          projected:
            sources:
              {{- if $.Values.tls.enabled }}
              - configMap: {name: {{ $name }}, items: [{key: ca.crt, path: ca.crt}]}
              {{- end }}
              {{- with $audience }}
              - serviceAccountToken: {audience: {{ quote . }}, expirationSeconds: 3600, path: token}
              {{- end }}
        {{- end }}
{{- end }}
