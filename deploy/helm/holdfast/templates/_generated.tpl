{{- /* The chart generates a Secret, a namespace or a service account only if it can see that the object does not exist. Plain
       `helm template` cannot see the cluster, and its output would overwrite the user's own objects. A list is never empty for
       `lookup` if there is a cluster, because it has a kind. */ -}}
{{- define "holdfast.seesCluster" -}}
{{- if lookup "v1" "Secret" .Release.Namespace "" -}}yes{{- end -}}
{{- end -}}

{{- define "holdfast.releaseId" -}}
{{ .Release.Namespace }}/{{ .Release.Name }}
{{- end -}}

{{- /* The metadata of a generated object. It outlives the release, like the store, because running Flink clusters depend on it. */ -}}
{{- define "holdfast.generatedMetadata" -}}
labels: {{- include "holdfast.labels" . | nindent 2 }}
annotations:
  holdfast.io/generated-by: {{ include "holdfast.releaseId" . }}
  helm.sh/resource-policy: keep
{{- end -}}

{{- /* "yes" if the chart may write `found`, which is the result of a lookup. */ -}}
{{- define "holdfast.mayGenerate" -}}
{{- $by := dig "metadata" "annotations" "holdfast.io/generated-by" "" .found -}}
{{- if and (include "holdfast.seesCluster" .root) (or (not .found) (eq $by (include "holdfast.releaseId" .root))) -}}yes{{- end -}}
{{- end -}}

{{- define "holdfast.tlsSecret" -}}
{{- .Values.tls.existingSecret | default (printf "%s-tls" (include "holdfast.fullname" .)) -}}
{{- end -}}

{{- define "holdfast.accessSecret" -}}
{{- .Values.access.existingSecret | default (printf "%s-access" (include "holdfast.fullname" .)) -}}
{{- end -}}

{{- /* `helm upgrade --reuse-values` does not add the value `flink` to an older release. */ -}}
{{- define "holdfast.flinkNamespaces" -}}
{{- (.Values.flink | default dict).namespaces | default list | uniq | join "," -}}
{{- end -}}

{{- define "holdfast.flinkAccount" -}}
{{- (.Values.flink | default dict).serviceAccount | default "flink" -}}
{{- end -}}

{{- define "holdfast.audience" -}}
{{- if .Values.access.enabled -}}
{{- .Values.access.tokenReviewAudience | default (ternary "holdfast" "" (ne (include "holdfast.flinkNamespaces" .) "")) -}}
{{- end -}}
{{- end -}}

{{- define "holdfast.flinkRules" -}}
{{- range include "holdfast.flinkNamespaces" . | splitList "," | compact -}}
flink  jobmanager  {namespace}/*  serviceaccount  {{ . }}/{{ include "holdfast.flinkAccount" $ }}
{{ end -}}
{{- end -}}

{{- /* The CA's key is discarded, so nothing else can be signed with it. */ -}}
{{- define "holdfast.tlsData" -}}
{{- $service := printf "%s.%s.svc" (include "holdfast.fullname" .) .Release.Namespace -}}
{{- $replicas := printf "*.%s-replicas.%s.svc" (include "holdfast.fullname" .) .Release.Namespace -}}
{{- $names := list $service (printf "%s.cluster.local" $service) $replicas (printf "%s.cluster.local" $replicas) "localhost" -}}
{{- $ca := genCAWithKey (printf "Holdfast CA of %s" .Release.Namespace | trunc 64) 3650 (genPrivateKey "ecdsa") -}}
{{- $pair := genSignedCertWithKey "holdfast" (list "127.0.0.1") $names 3650 $ca (genPrivateKey "ecdsa") -}}
{{- toYaml (dict "ca.crt" (b64enc $ca.Cert) "tls.crt" (b64enc $pair.Cert) "tls.key" (b64enc $pair.Key)) -}}
{{- end -}}

{{- /* Keeps the administrator's token, and every line outside the chart's own block. */ -}}
{{- define "holdfast.accessData" -}}
{{- $data := deepCopy (.found.data | default dict) -}}
{{- $key := .root.Values.access.key -}}
{{- $token := get $data "admin.token" | b64dec | trim | default (randAlphaNum 48) -}}
{{- $begin := "# BEGIN rules of the Helm chart. An upgrade rewrites them; add your own rules at the end of the file." -}}
{{- $own := regexReplaceAll "(?s)# BEGIN rules of the Helm chart.*?# END rules of the Helm chart[^\n]*\n?" (get $data $key | b64dec) "" -}}
{{- $rules := printf "%s\nadmin  admin  *  token-sha256  %s\n%s# END rules of the Helm chart\n%s" $begin (sha256sum $token) (include "holdfast.flinkRules" .root) $own -}}
{{- toYaml (merge (dict $key (b64enc $rules) "admin.token" (b64enc $token)) $data) -}}
{{- end -}}

{{- /* Sets .Values.generated once, so that all templates see the same random values:
       tls, access   the data of a Secret that the chart writes
       ca            the PEM text of the CA, if it is known */ -}}
{{- define "holdfast.generate" -}}
{{- if not (hasKey .Values "generated") -}}
{{- $made := dict -}}
{{- if .Values.tls.enabled -}}
{{- $found := lookup "v1" "Secret" .Release.Namespace (include "holdfast.tlsSecret" .) -}}
{{- if and (has .Values.tls.existingSecret (list "" "holdfast-tls")) (include "holdfast.mayGenerate" (dict "root" . "found" $found)) -}}
{{- $_ := set $made "tls" ($found.data | default (include "holdfast.tlsData" . | fromYaml)) -}}
{{- end -}}
{{- $data := $made.tls | default $found.data | default dict -}}
{{- $_ := set $made "ca" (.Values.tls.caCertificate | default (get $data "ca.crt" | b64dec)) -}}
{{- end -}}
{{- if .Values.access.enabled -}}
{{- $found := lookup "v1" "Secret" .Release.Namespace (include "holdfast.accessSecret" .) -}}
{{- if and (has .Values.access.existingSecret (list "" "holdfast-access")) (include "holdfast.mayGenerate" (dict "root" . "found" $found)) -}}
{{- $_ := set $made "access" (include "holdfast.accessData" (dict "root" . "found" $found) | fromYaml) -}}
{{- end -}}
{{- end -}}
{{- $_ := set .Values "generated" $made -}}
{{- end -}}
{{- end -}}

{{- define "holdfast.endpoint" -}}
{{ ternary "https" "http" .Values.tls.enabled }}://{{ include "holdfast.fullname" . }}.{{ .Release.Namespace }}.svc:{{ int .Values.service.port }}
{{- end -}}

{{- /* The Service's address survives every pod. A ZooKeeper client divides its session timeout by the number of entries to get its
       connect timeout, so the repetition limits the cost of a connection to a lost pod. */ -}}
{{- define "holdfast.quorum" -}}
{{- $name := include "holdfast.fullname" . -}}
{{- $entries := list -}}
{{- if eq .Values.service.type "ClusterIP" -}}
{{- range until 6 }}{{ $entries = append $entries (printf "%s.%s.svc:%d" $name $.Release.Namespace (int $.Values.door.port)) }}{{ end -}}
{{- else -}}
{{- range until (int .Values.replicas) }}{{ $entries = append $entries (printf "%s-%d.%s-replicas.%s.svc:%d" $name . $name $.Release.Namespace (int $.Values.door.port)) }}{{ end -}}
{{- end -}}
{{- join "," $entries -}}
{{- end -}}
