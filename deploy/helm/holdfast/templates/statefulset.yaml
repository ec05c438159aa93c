{{- include "holdfast.generate" . -}}
{{- $port := int .Values.service.port -}}
{{- $name := include "holdfast.fullname" . -}}
{{- $scheme := ternary "HTTPS" "HTTP" .Values.tls.enabled -}}
{{- $alive := dict "httpGet" (dict "path" "/healthz" "port" "rpc" "scheme" $scheme) -}}
{{- if and .Values.tls.enabled .Values.tls.clientCertificateRequired -}}
{{- $alive = dict "tcpSocket" (dict "port" "rpc") -}}
{{- end -}}
{{- $ready := dict "httpGet" (dict "path" "/healthz?ready=1" "port" "rpc" "scheme" $scheme) -}}
{{- if and .Values.tls.enabled .Values.tls.clientCertificateRequired -}}
{{- $ready = $alive -}}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "holdfast.labels" . | nindent 4 }}
spec:
  replicas: {{ int .Values.replicas }}
  serviceName: {{ $name }}-replicas
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "holdfast.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "holdfast.labels" . | nindent 8 }}
        {{- with include "holdfast.podLabels" . }}
        {{- . | nindent 8 }}
        {{- end }}
      annotations:
        holdfast.io/config: {{ include "holdfast.settings" . | sha256sum | trunc 16 | quote }}
        {{- with .Values.pod.annotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: {{ include "holdfast.serviceAccount" . }}
      automountServiceAccountToken: {{ eq (include "holdfast.callsApi" .) "yes" }}
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ int .Values.pod.terminationGracePeriodSeconds }}
      securityContext: {{- include "holdfast.podSecurityContext" . | nindent 8 }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.pod.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      {{- with .Values.pod.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.pod.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.pod.topologySpreadConstraints }}
      topologySpreadConstraints: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- if .Values.pod.affinity }}
      affinity: {{- toYaml .Values.pod.affinity | nindent 8 }}
      {{- else if eq .Values.antiAffinity "hard" }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "holdfast.selector" . | nindent 18 }}
      {{- else if eq .Values.antiAffinity "soft" }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "holdfast.selector" . | nindent 20 }}
      {{- end }}
      containers:
        - name: holdfastd
          image: {{ include "holdfast.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - --config
            - /etc/holdfast/config/holdfastd.yaml
            - -D
            - advertise=$(POD_NAME).{{ $name }}-replicas.{{ .Release.Namespace }}.svc:{{ $port }}
            - -D
            - replica.name=$(POD_NAME)
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: HOLDFAST_POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            {{- if .Values.generated.hasCli }}
            # For the CLI in `kubectl exec`.
            - {name: HOLDFAST_ENDPOINT, value: "https://localhost:{{ $port }}"}
            - {name: HOLDFAST_CA_FILE, value: /etc/holdfast/tls/ca.crt}
            - {name: HOLDFAST_TOKEN_FILE, value: /etc/holdfast/access/admin.token}
            {{- end }}
            {{- with .Values.pod.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: rpc, containerPort: {{ $port }}, protocol: TCP}
            {{- if .Values.door.enabled }}
            - {name: zookeeper, containerPort: {{ int .Values.door.port }}, protocol: TCP}
            {{- end }}
          # The replica serves until the Service has stopped sending new connections to it.
          lifecycle:
            preStop:
              exec: {command: [sleep, "2"]}
          startupProbe:
            {{- if .Values.probes.startup }}
            {{- toYaml .Values.probes.startup | nindent 12 }}
            {{- else }}
            {{- toYaml $alive | nindent 12 }}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 150
            {{- end }}
          livenessProbe:
            {{- if .Values.probes.liveness }}
            {{- toYaml .Values.probes.liveness | nindent 12 }}
            {{- else }}
            {{- toYaml $alive | nindent 12 }}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            {{- end }}
          readinessProbe:
            {{- if .Values.probes.readiness }}
            {{- toYaml .Values.probes.readiness | nindent 12 }}
            {{- else }}
            {{- toYaml $ready | nindent 12 }}
            periodSeconds: 2
            timeoutSeconds: 5
            {{- end }}
          resources: {{- toYaml .Values.pod.resources | nindent 12 }}
          securityContext: {{- toYaml .Values.securityContext | nindent 12 }}
          volumeMounts:
            - {name: config, mountPath: /etc/holdfast/config, readOnly: true}
            {{- if .Values.store.existingSecret }}
            - {name: storage, mountPath: /etc/holdfast/storage, readOnly: true}
            {{- end }}
            {{- if .Values.tls.enabled }}
            - {name: tls, mountPath: /etc/holdfast/tls, readOnly: true}
            {{- end }}
            {{- if .Values.access.enabled }}
            - {name: access, mountPath: /etc/holdfast/access, readOnly: true}
            {{- end }}
            - {name: data, mountPath: /var/lib/holdfast}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: config
          configMap: {name: {{ $name }}{{ if include "holdfast.flinkNamespaces" . }}, defaultMode: 0440{{ end }}}
        {{- if .Values.store.existingSecret }}
        - name: storage
          secret: {secretName: {{ .Values.store.existingSecret }}, defaultMode: 0440}
        {{- end }}
        {{- if .Values.tls.enabled }}
        - name: tls
          secret: {secretName: {{ include "holdfast.tlsSecret" . }}, defaultMode: 0440}
        {{- end }}
        {{- if .Values.access.enabled }}
        - name: access
          secret: {secretName: {{ include "holdfast.accessSecret" . }}, defaultMode: 0440}
        {{- end }}
        {{- if not .Values.persistence.enabled }}
        - name: data
          emptyDir: {sizeLimit: 1Gi}
        {{- end }}
        - name: tmp
          emptyDir: {sizeLimit: 1Gi}
  {{- if .Values.persistence.enabled }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: {{- toYaml .Values.persistence.accessModes | nindent 10 }}
        {{- with .Values.persistence.storageClassName }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size }}
  {{- end }}
