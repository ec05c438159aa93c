{{- /* The chart generates a Secret, a namespace or a service account only if it can see that the object does not exist. Plain
       `helm template` cannot see the cluster, and its output would overwrite the user's own objects. A list is never empty for
       `lookup` if there is a cluster, because it has a kind. */ -}}
{{- define "holdfast.seesCluster" -}}
{{- if lookup "v1" "Secret" .Release.Namespace "" -}}yes{{- end -}}
{{- end -}}

{{- define "holdfast.releaseId" -}}
{{ .Release.Namespace }}/{{ .Release.Name }}
{{- end -}}

{{- /* The metadata of an object that the chart creates once, and that then belongs to the user. Helm does not record a hook in the
       release's manifest, so no upgrade, rollback or uninstallation changes or deletes the object. The explicit policy replaces Helm's
       default, which deletes an existing object of the same name. */ -}}
{{- define "holdfast.generatedMetadata" -}}
annotations:
  holdfast.io/generated-by: {{ include "holdfast.releaseId" .root }}
  helm.sh/hook: pre-install,pre-upgrade
  helm.sh/hook-weight: {{ .order | default 1 | quote }}
  helm.sh/hook-delete-policy: hook-failed
{{- end -}}

{{- /* "yes" if the object is known not to exist. `found` is the result of its lookup. */ -}}
{{- define "holdfast.isMissing" -}}
{{- if and (include "holdfast.seesCluster" .root) (not .found) -}}yes{{- end -}}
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

{{- define "holdfast.accessData" -}}
{{- $token := randAlphaNum 48 -}}
{{- toYaml (dict .Values.access.key (printf "admin  admin  *  token-sha256  %s\n" (sha256sum $token) | b64enc) "admin.token" (b64enc $token)) -}}
{{- end -}}

{{- /* Sets .Values.generated once, so that all templates see the same random values:
       tls, access   the data of a Secret that the chart creates now
       ca            the PEM text of the CA, if it is known
       ownCa         the same, if the chart has generated the certificate
       hasCli        the Secrets have everything that the CLI in a replica's pod needs */ -}}
{{- define "holdfast.generate" -}}
{{- if not (hasKey .Values "generated") -}}
{{- $made := dict -}}
{{- if .Values.tls.enabled -}}
{{- $found := lookup "v1" "Secret" .Release.Namespace (include "holdfast.tlsSecret" .) -}}
{{- if and (has .Values.tls.existingSecret (list "" "holdfast-tls")) (include "holdfast.isMissing" (dict "root" . "found" $found)) -}}
{{- $_ := set $made "tls" (include "holdfast.tlsData" . | fromYaml) -}}
{{- end -}}
{{- $ca := get ($made.tls | default $found.data | default dict) "ca.crt" | b64dec -}}
{{- $_ := set $made "ca" (.Values.tls.caCertificate | default $ca) -}}
{{- if or $made.tls (dig "metadata" "annotations" "holdfast.io/generated-by" "" $found) -}}
{{- $_ := set $made "ownCa" $ca -}}
{{- end -}}
{{- end -}}
{{- if .Values.access.enabled -}}
{{- $found := lookup "v1" "Secret" .Release.Namespace (include "holdfast.accessSecret" .) -}}
{{- if and (has .Values.access.existingSecret (list "" "holdfast-access")) (include "holdfast.isMissing" (dict "root" . "found" $found)) -}}
{{- $_ := set $made "access" (include "holdfast.accessData" . | fromYaml) -}}
{{- end -}}
{{- $_ := set $made "hasCli" (and $made.ownCa (hasKey ($made.access | default $found.data | default dict) "admin.token")) -}}
{{- end -}}
{{- $_ := set .Values "generated" $made -}}
{{- end -}}
{{- end -}}

{{- /* The pods of a namespace that is no longer listed would lose their access, and their jobs would stop. */ -}}
{{- define "holdfast.checkRemovedNamespaces" -}}
{{- $name := include "holdfast.fullname" . -}}
{{- $listed := include "holdfast.flinkNamespaces" . | splitList "," -}}
{{- range regexFindAll "[a-z0-9-]+/[a-z0-9.-]+\n" (dig "data" "flink-access" "" (lookup "v1" "ConfigMap" .Release.Namespace $name)) -1 -}}
{{- $space := dir . -}}
{{- if and (not (has $space $listed)) (lookup "v1" "ConfigMap" $space (printf "%s-flink" $name)) -}}
{{- range (lookup "v1" "Pod" $space "").items -}}
{{- if contains "\"name\":\"holdfast-credentials\"" (toJson .spec.volumes) -}}
{{- fail (printf "flink.namespaces no longer lists %s, but its pod %s uses Holdfast, so its job would stop. List the namespace again. To revoke its access, first run: kubectl -n %s delete configmap %s-flink" $space .metadata.name $space $name) -}}
{{- end -}}
{{- end -}}
{{- end -}}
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
