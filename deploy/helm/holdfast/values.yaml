# Values of the chart. What each setting of the daemon does: docs/reference/settings.md; a guide: docs/operations/kubernetes.md.

image:
  repository: holdfast
  # Empty: the chart's appVersion.
  tag: ""
  # sha256:…; counts more than the tag.
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

nameOverride: ""
fullnameOverride: ""

# One serves, the others stand by. More than one needs a store that they share: s3://, oss:// or hdfs://.
replicas: 3

store:
  # s3://bucket/prefix, oss://bucket/prefix, hdfs://cluster/path, or file:///var/lib/holdfast (one replica, with persistence).
  uri: s3://holdfast/holdfast
  # A Secret whose keys become files in /etc/holdfast/storage. Empty: none, as with workload identity
  # (serviceAccount.annotations) or a HDFS without Kerberos.
  existingSecret: holdfast-storage
  # The key with a file of profiles, as ~/.aws/credentials has them: its keys are used. Empty: as `config` says.
  credentialsKey: credentials

# Settings of the daemon, one line each; they count more than what the chart writes. Secrets do not belong here: name files
# of store.existingSecret, such as hdfs.kerberos.keytab: /etc/holdfast/storage/keytab.
config: {}
  # s3.endpoint: https://minio.storage.svc:9000
  # s3.path.style.access: true
  # session.ttl-max: 120s

# The certificate of the port, a Secret of type kubernetes.io/tls. It has to name holdfast.NAMESPACE.svc and
# *.holdfast-replicas.NAMESPACE.svc. Replaced files are in force at once.
tls:
  enabled: true
  existingSecret: holdfast-tls
  # The key, usually ca.crt, of those whose certificates let clients in. Empty: clients are asked for none.
  clientCaKey: ""
  # Whoever shows no certificate is turned away; then the probes look at the port only.
  clientCertificateRequired: false

# Who may do what (docs/operations/security.md), a Secret with this key.
access:
  enabled: true
  existingSecret: holdfast-access
  key: access
  # Service accounts are let in by tokens for this audience, such as holdfast; their lines are in the file. Empty: they are not.
  tokenReviewAudience: ""

# A port for ZooKeeper's clients, for Flink without our jar and for its Kubernetes operator (docs/concepts/zookeeper-endpoint.md). It has the
# certificate and the users of the other port. Flink up to 1.19 sends no token: it logs in by Kerberos (config:
# {door.kerberos.keytab: ...}), or needs config: {door.credentials: false} and allowUnprotected.
door:
  enabled: false
  port: 2181

# Without TLS or without access the daemon does not start, unless this is true.
allowUnprotected: false

# Looking at Flink clusters that are not on Holdfast (docs/concepts/orphans.md).
orphans:
  enabled: false
  # Only these namespaces, by a Role in each. Empty: all of them, by a ClusterRole, which for quarantine and clean may delete
  # ConfigMaps everywhere.
  namespaces: []
  # One more of them.
  namespace: ""
  # report; quarantine: HA metadata that is left over is archived and removed, the files that it names stay where they are; clean:
  # the files go as well. The last two need persistence.
  policy: report

# A ValidatingWebhookConfiguration; needs orphans and TLS. See docs/operations/kubernetes.md for how the API server logs in.
webhook:
  enabled: false
  # warn or refuse.
  policy: warn
  # PEM of who signed the certificate, in base64. Empty: an annotation has it injected.
  caBundle: ""
  annotations: {}
    # cert-manager.io/inject-ca-from: holdfast/holdfast-tls
  timeoutSeconds: 5
  # Namespaces it is asked for; empty: all but this one and kube-system.
  namespaceSelector: {}

service:
  type: ClusterIP
  port: 7070
  annotations: {}

# A volume for each replica at /var/lib/holdfast: for a file:// store, and for archives of what was cleaned up.
persistence:
  enabled: false
  size: 10Gi
  storageClassName: ""
  accessModes: [ReadWriteOnce]

rbac:
  create: true

serviceAccount:
  create: true
  # Empty: the name of the release.
  name: ""
  # Such as eks.amazonaws.com/role-arn: workload identity in place of store.existingSecret.
  annotations: {}

metrics:
  # For the Prometheus Operator.
  serviceMonitor:
    enabled: false
    interval: 30s
    labels: {}
    # A Secret in the same namespace with a token of role read-only, when access is enabled.
    tokenSecret: {name: holdfast-metrics, key: token}
    # A Secret with the authority of the certificate, when TLS is enabled.
    caSecret: {name: holdfast-tls, key: ca.crt}

networkPolicy:
  enabled: true
  # Who may call the port: `from` of a rule of ingress. Null: JobManagers and TaskManagers in any namespace, known by the label
  # `component` that Flink and its operator give them, with door.enabled the operator itself, and with metrics.serviceMonitor also
  # Prometheus. Name other callers here, such as a pod with the command line; [{namespaceSelector: {}}] lets in all pods. A release
  # whose policy lets in all of them keeps it with null.
  clients: null
  # Addresses of the API server, which calls the webhook from outside of the pods' network. Empty: any address may call then.
  apiServerCidrs: []
  egress:
    enabled: true
    # Ports of the API server and of storage at any address. A policy sees the API server's own port, not the 443 of its
    # service: 6443 mostly, 8443 on minikube, 16443 on MicroK8s. Port 80 is open to the servers that hand out keys for the
    # bucket, where these do not come from store.existingSecret.
    ports: [443, 6443, 8443, 16443]
    # The daemon connects to JobManagers: to the RPC port to confirm a crash, and to the REST port to observe jobs. The rule
    # covers the namespaces from which `clients` may connect. An empty list in either value removes the rule.
    jobManagers:
      # Native Kubernetes, the Flink Kubernetes Operator and Flink's standalone examples all set this label.
      podSelectors:
        - matchLabels: {component: jobmanager}
      # Ports, or ranges such as "50100-50200". A standalone cluster with ZooKeeper HA uses a random RPC port unless
      # high-availability.jobmanager.port is set.
      ports: [6123, 8081]
    # More rules of egress, such as those to MinIO or HDFS.
    rules: []

podDisruptionBudget:
  # Only with more than one replica.
  enabled: true
  maxUnavailable: 1

# soft: replicas on different nodes when that can be; hard: only so; none.
antiAffinity: soft

pod:
  annotations: {}
  labels: {}
  env: []
  nodeSelector: {}
  tolerations: []
  # In place of antiAffinity.
  affinity: {}
  topologySpreadConstraints: []
  priorityClassName: ""
  terminationGracePeriodSeconds: 40
  # Memory: docs/operations/README.md. No limit of CPU: a leader that is held back loses its lease.
  resources:
    requests: {cpu: 250m, memory: 256Mi}
    limits: {memory: 1Gi}

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 7070
  runAsGroup: 7070
  fsGroup: 7070
  seccompProfile: {type: RuntimeDefault}

securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}

# Each replaces the chart's own; they are for unusual cases.
probes:
  startup: {}
  liveness: {}
  readiness: {}
