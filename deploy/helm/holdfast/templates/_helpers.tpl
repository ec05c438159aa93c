{{- define "holdfast.name" -}}
{{- default .Chart.Name .Values.nameOverride | trunc 40 | trimSuffix "-" -}}
{{- end -}}

{{- /* 52: a StatefulSet's name and what is appended to it have to fit into labels. */ -}}
{{- define "holdfast.fullname" -}}
{{- if .Values.fullnameOverride -}}
{{- .Values.fullnameOverride | trunc 52 | trimSuffix "-" -}}
{{- else if contains (include "holdfast.name" .) .Release.Name -}}
{{- .Release.Name | trunc 52 | trimSuffix "-" -}}
{{- else -}}
{{- printf "%s-%s" .Release.Name (include "holdfast.name" .) | trunc 52 | trimSuffix "-" -}}
{{- end -}}
{{- end -}}

{{- define "holdfast.selector" -}}
app.kubernetes.io/name: {{ include "holdfast.name" . }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}

{{- define "holdfast.labels" -}}
{{ include "holdfast.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version }}
{{- end -}}

{{- define "holdfast.serviceAccount" -}}
{{- if .Values.serviceAccount.create -}}
{{- default (include "holdfast.fullname" .) .Values.serviceAccount.name -}}
{{- else -}}
{{- required "serviceAccount.name: required if serviceAccount.create is false" .Values.serviceAccount.name -}}
{{- end -}}
{{- end -}}

{{- define "holdfast.image" -}}
{{- if .Values.image.digest -}}
{{- printf "%s@%s" .Values.image.repository .Values.image.digest -}}
{{- else -}}
{{- printf "%s:%s" .Values.image.repository (default .Chart.AppVersion .Values.image.tag) -}}
{{- end -}}
{{- end -}}

{{- /* "yes" when replicas elect a leader by a Lease; a folder's lock needs none. */ -}}
{{- define "holdfast.elects" -}}
{{- if and (not (hasPrefix "file:" .Values.store.uri)) (eq (index .Values.config "election" | default "kubernetes") "kubernetes") -}}yes{{- end -}}
{{- end -}}

{{- /* Where Flink clusters are looked at, "a,b"; nothing: in all namespaces. */ -}}
{{- define "holdfast.orphanNamespaces" -}}
{{- append .Values.orphans.namespaces .Values.orphans.namespace | compact | uniq | join "," -}}
{{- end -}}

{{- /* "yes" when the daemon calls the API server at all. */ -}}
{{- define "holdfast.callsApi" -}}
{{- if or (include "holdfast.elects" .) .Values.orphans.enabled (include "holdfast.audience" .) -}}yes{{- end -}}
{{- end -}}

{{- /* The prefix of the settings of the store's cloud; empty for a directory and for HDFS. */ -}}
{{- define "holdfast.cloud" -}}
{{- $clouds := dict "s3" "s3" "oss" "oss" "gs" "gcs" "abfs" "azure" "abfss" "azure" "wasb" "azure" "wasbs" "azure" -}}
{{- get $clouds (regexFind "^[a-z0-9]+" .Values.store.uri) -}}
{{- end -}}

{{- /* "yes" if the service account is annotated for Microsoft Entra Workload ID. */ -}}
{{- define "holdfast.hasAzureIdentity" -}}
{{- if and .Values.serviceAccount.create (hasKey (.Values.serviceAccount.annotations | default dict) "azure.workload.identity/client-id") -}}yes{{- end -}}
{{- end -}}

{{- /* Azure's webhook injects the token only into pods with its label. */ -}}
{{- define "holdfast.podLabels" -}}
{{- $labels := deepCopy (.Values.pod.labels | default dict) -}}
{{- if or (include "holdfast.hasAzureIdentity" .) (eq (get (include "holdfast.settings" . | fromYaml) "azure.credentials") "workload-identity") -}}
{{- $labels = merge $labels (dict "azure.workload.identity/use" "true") -}}
{{- end -}}
{{- with $labels }}{{ toYaml . }}{{ end -}}
{{- end -}}

{{- /* OpenShift's restricted-v2 admits only IDs from the project's range, and assigns them. The chart's default IDs are left out
       there; IDs that the user has chosen stay. */ -}}
{{- define "holdfast.podSecurityContext" -}}
{{- $context := deepCopy (.Values.podSecurityContext | default dict) -}}
{{- if ternary .Values.openshift (.Capabilities.APIVersions.Has "security.openshift.io/v1") (kindIs "bool" .Values.openshift) -}}
{{- range list "runAsUser" "runAsGroup" "fsGroup" -}}
{{- if eq (int (get $context .)) 7070 -}}
{{- $_ := unset $context . -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- toYaml $context -}}
{{- end -}}

{{- /* The IP family fields of both Services, if any is set. */ -}}
{{- define "holdfast.ipFamilies" -}}
{{- range $key, $value := pick .Values.service "ipFamilyPolicy" "ipFamilies" -}}
{{- if $value }}
  {{ $key }}: {{ toJson $value }}
{{- end -}}
{{- end -}}
{{- end -}}

{{- /* [::] accepts IPv6 and IPv4, and only IPv4 on a kernel without IPv6. A file:// store may share its directory with
       gc.state-dir: no object name contains "@", so the store ignores these files. */ -}}
{{- define "holdfast.settings" -}}
{{- $s := dict "listen" (printf "[::]:%d" (int .Values.service.port)) "store" .Values.store.uri "gc.state-dir" "/var/lib/holdfast/@gc" -}}
{{- if include "holdfast.elects" . -}}
{{- $_ := set $s "election" "kubernetes" -}}
{{- $_ := set $s "election.kubernetes.lease" (include "holdfast.fullname" .) -}}
{{- $_ := set $s "election.kubernetes.namespace" .Release.Namespace -}}
{{- /* A new leader replays the log since the last snapshot, and checkpoints wait meanwhile. */ -}}
{{- $_ := set $s "store.snapshot-records" 200 -}}
{{- /* After the loss of a node with both leaders, this lease and lost-node detection together take less than Flink's 15 s lease. The
       three values depend on each other, so one that `config` sets turns all of them off. */ -}}
{{- $timing := dict "election.kubernetes.lease-duration" "6s" "election.kubernetes.renew-deadline" "4s" "election.kubernetes.retry-period" "1s" -}}
{{- if not (pick (.Values.config | default dict) "election.kubernetes.lease-duration" "election.kubernetes.renew-deadline" "election.kubernetes.retry-period") -}}
{{- $s = merge $s $timing -}}
{{- end -}}
{{- end -}}
{{- $cloud := include "holdfast.cloud" . -}}
{{- if and $cloud .Values.store.existingSecret .Values.store.credentialsKey -}}
{{- $_ := set $s (printf "%s.credentials" $cloud) "file" -}}
{{- $_ := set $s (printf "%s.credentials-file" $cloud) (printf "/etc/holdfast/storage/%s" .Values.store.credentialsKey) -}}
{{- else if and (eq $cloud "azure") (include "holdfast.hasAzureIdentity" .) -}}
{{- $_ := set $s "azure.credentials" "workload-identity" -}}
{{- end -}}
{{- if .Values.tls.enabled -}}
{{- $_ := set $s "listen.tls.certificate-file" "/etc/holdfast/tls/tls.crt" -}}
{{- $_ := set $s "listen.tls.key-file" "/etc/holdfast/tls/tls.key" -}}
{{- if .Values.tls.clientCaKey -}}
{{- $_ := set $s "listen.tls.client-ca-file" (printf "/etc/holdfast/tls/%s" .Values.tls.clientCaKey) -}}
{{- $_ := set $s "listen.tls.client-certificate-required" .Values.tls.clientCertificateRequired -}}
{{- end -}}
{{- end -}}
{{- if .Values.access.enabled -}}
{{- $_ := set $s "security.access-file" (printf "/etc/holdfast/access/%s" .Values.access.key) -}}
{{- if include "holdfast.flinkNamespaces" . -}}
{{- $_ := set $s "security.extra-access-file" "/etc/holdfast/config/flink-access" -}}
{{- end -}}
{{- with include "holdfast.audience" . -}}
{{- $_ := set $s "security.kubernetes.audience" . -}}
{{- end -}}
{{- end -}}
{{- if .Values.door.enabled -}}
{{- $_ := set $s "door.listen" (printf "[::]:%d" (int .Values.door.port)) -}}
{{- $_ := set $s "door.tls" .Values.tls.enabled -}}
{{- $_ := set $s "door.credentials" .Values.access.enabled -}}
{{- end -}}
{{- if .Values.allowUnprotected -}}
{{- $_ := set $s "security.allow-unprotected" true -}}
{{- end -}}
{{- if .Values.orphans.enabled -}}
{{- $_ := set $s "orphans.kubernetes" true -}}
{{- $_ := set $s "orphans.policy" .Values.orphans.policy -}}
{{- with include "holdfast.orphanNamespaces" . -}}
{{- $_ := set $s "orphans.kubernetes.namespace" . -}}
{{- end -}}
{{- if .Values.persistence.enabled -}}
{{- $_ := set $s "orphans.state-dir" "/var/lib/holdfast/orphans" -}}
{{- end -}}
{{- end -}}
{{- if .Values.webhook.enabled -}}
{{- $_ := set $s "admission.policy" .Values.webhook.policy -}}
{{- end -}}
{{- range $key, $value := mergeOverwrite $s (deepCopy .Values.config) }}
{{ $key }}: {{ if kindIs "float64" $value }}{{ int64 $value | toString | quote }}{{ else }}{{ toString $value | quote }}{{ end }}
{{- end }}
{{- end -}}

{{- /* The addresses on the node that provide credentials over HTTP, "a,b": for the store's cloud, and for any other cloud whose source
       `config` sets. Empty if credentials come from a file or from a token service. */ -}}
{{- define "holdfast.keyServers" -}}
{{- $settings := include "holdfast.settings" . | fromYaml -}}
{{- $servers := list -}}
{{- range list (list "s3" "instance" "169.254.169.254/32") (list "s3" "container" "169.254.170.23/32") (list "s3" "container" "fd00:ec2::23/128")
               (list "oss" "instance" "100.100.100.200/32") (list "azure" "managed-identity" "169.254.169.254/32")
               (list "gcs" "metadata" "169.254.169.254/32") (list "gcs" "metadata" "169.254.169.252/32") -}}
{{- $source := get $settings (printf "%s.credentials" (first .)) | default (ternary "auto" "" (eq (first .) (include "holdfast.cloud" $))) -}}
{{- if has (lower $source) (list "auto" (index . 1)) -}}
{{- $servers = append $servers (last .) -}}
{{- end -}}
{{- end -}}
{{- join "," (uniq $servers) -}}
{{- end -}}

{{- /* Who may call the port when networkPolicy.clients leaves it open. Where a policy lets in all pods, an upgrade does not shut out
       those that rely on it. */ -}}
{{- define "holdfast.clients" -}}
{{- $there := lookup "networking.k8s.io/v1" "NetworkPolicy" .Release.Namespace (include "holdfast.fullname" .) -}}
{{- $callers := list -}}
{{- range dig "spec" "ingress" (list) $there -}}
{{- $callers = concat $callers (.from | default list) -}}
{{- end -}}
{{- if has (dict "namespaceSelector" (dict)) $callers -}}
- namespaceSelector: {}
{{- else -}}
- namespaceSelector: {}
  podSelector:
    matchExpressions: [{key: component, operator: In, values: [jobmanager, taskmanager]}]
{{- if .Values.door.enabled }}
- namespaceSelector: {}
  podSelector:
    matchExpressions: [{key: app.kubernetes.io/name, operator: In, values: [flink-kubernetes-operator]}]
{{- end }}
{{- if .Values.metrics.serviceMonitor.enabled }}
- namespaceSelector: {}
  podSelector:
    matchExpressions: [{key: app.kubernetes.io/name, operator: In, values: [prometheus, prometheus-agent]}]
{{- end }}
{{- end -}}
{{- end -}}

{{- /* The egress rule to JobManager pods in the clients' namespaces. Without peers or without ports there is no rule, because
       Kubernetes reads an empty list as "all". The defaults are repeated here for `helm upgrade --reuse-values`, which does not
       add new values to a release. */ -}}
{{- define "holdfast.jobManagerEgress" -}}
{{- $policy := .Values.networkPolicy -}}
{{- $selectors := dig "jobManagers" "podSelectors" (list (dict "matchLabels" (dict "component" "jobmanager"))) $policy.egress -}}
{{- $ports := dig "jobManagers" "ports" (list 6123 8081) $policy.egress -}}
{{- $clients := kindIs "invalid" $policy.clients | ternary (list (dict "namespaceSelector" (dict))) $policy.clients -}}
{{- $peers := list -}}
{{- range $client := $clients -}}
{{- if not (hasKey $client "ipBlock") -}}
{{- range $selectors -}}
{{- $peers = append $peers (set (pick $client "namespaceSelector") "podSelector" .) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- if and $peers $ports -}}
- ports:
    {{- range $ports }}
    {{- $range := splitList "-" (toString .) }}
    {{- if or (gt (int (first $range)) (int (last $range))) (gt (int (last $range)) 65535) }}
    {{- fail (printf "networkPolicy.egress.jobManagers.ports: %v is not a port or a range of ports" .) }}
    {{- end }}
    - {port: {{ int (first $range) }}{{ if rest $range }}, endPort: {{ int (last $range) }}{{ end }}, protocol: TCP}
    {{- end }}
  to: {{- toYaml (uniq $peers) | nindent 4 }}
{{- end -}}
{{- end -}}

{{- /* What no schema can say. */ -}}
{{- define "holdfast.check" -}}
{{- if and (gt (int .Values.replicas) 1) (hasPrefix "file:" .Values.store.uri) -}}
{{- fail "replicas: a file:// store supports only one replica; for more, use a bucket or HDFS" -}}
{{- end -}}
{{- if and (hasPrefix "file:" .Values.store.uri) (not .Values.persistence.enabled) -}}
{{- fail "persistence.enabled: a file:// store without a volume is lost with its pod" -}}
{{- end -}}
{{- if and (not (and .Values.tls.enabled .Values.access.enabled)) (not .Values.allowUnprotected) -}}
{{- fail "allowUnprotected: must be true if tls.enabled or access.enabled is false, because the port is then unprotected" -}}
{{- end -}}
{{- if and .Values.orphans.enabled (ne .Values.orphans.policy "report") (not .Values.persistence.enabled) -}}
{{- fail (printf "persistence.enabled: orphans.policy %s keeps its archives in a volume" .Values.orphans.policy) -}}
{{- end -}}
{{- if and .Values.webhook.enabled (not (and .Values.orphans.enabled .Values.tls.enabled)) -}}
{{- fail "webhook.enabled: requires orphans.enabled and tls.enabled" -}}
{{- end -}}
{{- if and .Values.tls.clientCertificateRequired (not .Values.tls.clientCaKey) -}}
{{- fail "tls.clientCaKey: required if tls.clientCertificateRequired is true" -}}
{{- end -}}
{{- end -}}

{{- /* Gives our service account a Role of a namespace or, without one, a ClusterRole. */ -}}
{{- define "holdfast.binding" -}}
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ .kind }}Binding
metadata:
  name: {{ .name }}
  {{- if .namespace }}
  namespace: {{ .namespace }}
  {{- end }}
  labels: {{- include "holdfast.labels" .root | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ .kind }}
  name: {{ .name }}
subjects:
  - kind: ServiceAccount
    name: {{ include "holdfast.serviceAccount" .root }}
    namespace: {{ .root.Release.Namespace }}
{{- end -}}
