{{- $name := include "holdfast.fullname" . -}}
{{- if .Values.serviceAccount.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "holdfast.serviceAccount" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "holdfast.labels" . | nindent 4 }}
  {{- with .Values.serviceAccount.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: false
{{- end }}
{{- if .Values.rbac.create }}
{{- if include "holdfast.elects" . }}
---
# Leader election. RBAC cannot restrict `create` to a resource name.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "holdfast.labels" . | nindent 4 }}
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [{{ index .Values.config "election.kubernetes.lease" | default $name }}]
    verbs: [get, update, watch]
---
{{ include "holdfast.binding" (dict "root" . "kind" "Role" "name" $name "namespace" .Release.Namespace) }}
{{- end }}
{{- if .Values.orphans.enabled }}
{{- range $space := splitList "," (include "holdfast.orphanNamespaces" .) }}
{{- $kind := ternary "Role" "ClusterRole" (ne $space "") }}
{{- $orphans := ternary (printf "%s-orphans" $name) (printf "%s-%s-orphans" $.Release.Namespace $name) (ne $space "") }}
---
# The resources that an orphan scan reads.
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}
metadata:
  name: {{ $orphans }}
  {{- if $space }}
  namespace: {{ $space }}
  {{- end }}
  labels: {{- include "holdfast.labels" $ | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [configmaps]
    # get: reads the Flink configuration that a workload mounts.
    {{- if ne $.Values.orphans.policy "report" }}
    # create: restores the deleted ConfigMaps if a cleanup fails partway.
    verbs: [get, list, delete, create]
    {{- else }}
    verbs: [get, list]
    {{- end }}
  - apiGroups: [""]
    resources: [pods, replicationcontrollers]
    verbs: [list]
  - apiGroups: [apps]
    resources: [deployments, statefulsets]
    verbs: [list, watch]
  - apiGroups: [apps]
    resources: [daemonsets, replicasets]
    verbs: [list]
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [list, watch]
  - apiGroups: [batch]
    resources: [cronjobs]
    verbs: [list]
  # This rule has an effect only on OpenShift.
  - apiGroups: [apps.openshift.io]
    resources: [deploymentconfigs]
    verbs: [list]
  - apiGroups: [flink.apache.org]
    resources: [flinkdeployments, flinksessionjobs]
    verbs: [list, watch]
  - apiGroups: [flink.apache.org]
    resources: [flinkstatesnapshots]
    verbs: [list]
---
{{ include "holdfast.binding" (dict "root" $ "kind" $kind "name" $orphans "namespace" $space) }}
{{- end }}
{{- end }}
{{- if include "holdfast.audience" . }}
{{- $reviews := printf "%s-%s-reviews" .Release.Namespace $name }}
---
# Authenticates service account tokens.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $reviews }}
  labels: {{- include "holdfast.labels" . | nindent 4 }}
rules:
  - apiGroups: [authentication.k8s.io]
    resources: [tokenreviews]
    verbs: [create]
---
{{ include "holdfast.binding" (dict "root" . "kind" "ClusterRole" "name" $reviews "namespace" "") }}
{{- end }}
{{- end }}
