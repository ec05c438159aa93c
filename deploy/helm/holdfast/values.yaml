# Default values of the Holdfast chart. See docs/operations/kubernetes.md, and docs/reference/settings.md for the daemon's settings.

image:
  repository: holdfast
  # Defaults to the chart's appVersion.
  tag: ""
  # An image digest (sha256:…). It overrides the tag.
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

nameOverride: ""
fullnameOverride: ""

# One replica is the leader, and the others are standbys. More than one replica requires a shared store: a bucket or HDFS.
replicas: 3

store:
  # s3://bucket/prefix, gs://bucket/prefix, abfss://container@account.dfs.core.windows.net/prefix (also abfs, wasb and wasbs),
  # oss://bucket/prefix, hdfs://cluster/path, or file:///var/lib/holdfast (one replica, with persistence).
  uri: s3://holdfast/holdfast
  # A Secret whose keys are mounted as files in /etc/holdfast/storage. Leave it empty for workload identity
  # (serviceAccount.annotations) or for HDFS without Kerberos.
  existingSecret: holdfast-storage
  # The key of that Secret that holds the credentials: a file in the format of ~/.aws/credentials for S3 and OSS, a JSON key for GCS,
  # or a connection string for Azure. If empty, `config` selects the credentials.
  credentialsKey: credentials

flink:
  # The namespaces that run Flink. Each gets an access rule, and the ConfigMap holdfast-flink with the CA, Flink's options and a pod
  # template that adds the plugin. A namespace that does not exist is created.
  namespaces: []
  # The service account of the Flink pods. If it does not exist, it is created with the permissions for native Kubernetes.
  serviceAccount: flink

# Daemon settings as a flat map. They override the settings that the chart generates. Do not put secrets here: reference files
# from store.existingSecret, such as hdfs.kerberos.keytab: /etc/holdfast/storage/keytab.
config: {}
  # s3.endpoint: https://minio.storage.svc:9000
  # s3.path.style.access: true
  # session.ttl-max: 120s

# The server certificate, in a Secret of type kubernetes.io/tls. It must be valid for holdfast.NAMESPACE.svc and
# *.holdfast-replicas.NAMESPACE.svc. A renewed certificate is loaded without a restart.
tls:
  enabled: true
  # If this is holdfast-tls or empty, and the Secret does not exist, the chart generates a CA and a certificate that are valid for
  # ten years. Plain `helm template` generates nothing: see docs/operations/kubernetes.md.
  existingSecret: holdfast-tls
  # The PEM text of the CA, for flink.namespaces. Defaults to the key ca.crt of the Secret.
  caCertificate: ""
  # The key of that Secret, usually ca.crt, with the CA that signs client certificates. If empty, no client certificate is requested.
  clientCaKey: ""
  # Reject clients without a certificate. The health probes then check only that the port is open.
  clientCertificateRequired: false

# Authentication and authorization: the Secret and the key that hold the access file (docs/operations/security.md).
access:
  enabled: true
  # If this is holdfast-access or empty, and the Secret does not exist, the chart generates the Secret, with an administrator's
  # rule, and its token in the key admin.token. The chart never changes an existing Secret.
  existingSecret: holdfast-access
  key: access
  # Accept service account tokens for this audience, such as holdfast. Each account needs a rule in the access file.
  # If empty, the audience is holdfast with flink.namespaces; without them, service account tokens are not accepted.
  tokenReviewAudience: ""

# The ZooKeeper-compatible endpoint, for stock Flink and the Flink Kubernetes Operator (docs/concepts/zookeeper-endpoint.md). It uses
# the certificate and the access file of the HTTP port. Flink 1.19 and earlier cannot send a token: use Kerberos (config:
# {door.kerberos.keytab: ...}), or set config: {door.credentials: false} and allowUnprotected.
door:
  enabled: false
  port: 2181

# Allow the daemon to start without TLS or without an access file.
allowUnprotected: false

# Scans for orphaned HA metadata of Flink clusters that are not on Holdfast (docs/concepts/orphans.md). The scans also
# let the alerts tell a suspended job from a failed upgrade or eviction.
orphans:
  enabled: false
  # The namespaces to scan. The chart creates a Role in each. If empty, all namespaces are scanned through a ClusterRole, which
  # can delete ConfigMaps in every namespace if the policy is quarantine or clean.
  namespaces: []
  # A single namespace to scan, in addition to `namespaces`.
  namespace: ""
  # report: only report orphaned HA metadata. quarantine: archive and delete the metadata, but keep the files that it references.
  # clean: also delete those files. quarantine and clean require persistence.
  policy: report

# A ValidatingWebhookConfiguration. Requires orphans and TLS. docs/operations/kubernetes.md explains how the API server authenticates.
webhook:
  enabled: false
  # warn or refuse.
  policy: warn
  # The base64-encoded PEM of the CA that signed the server certificate. Defaults to the generated CA. Otherwise, inject it
  # with an annotation.
  caBundle: ""
  annotations: {}
    # cert-manager.io/inject-ca-from: holdfast/holdfast-tls
  timeoutSeconds: 5
  # The namespaces that the webhook covers. If empty, all except the release's namespace and kube-system.
  namespaceSelector: {}

service:
  type: ClusterIP
  port: 7070
  annotations: {}
  # For both Services. If empty, they use the cluster's primary IP family. The pods listen on IPv4 and IPv6 in any case.
  # SingleStack, PreferDualStack or RequireDualStack.
  ipFamilyPolicy: ""
  # For example [IPv6, IPv4].
  ipFamilies: []

# A volume per replica at /var/lib/holdfast, for a file:// store, the archives of deleted orphans and the audit log of
# garbage collection.
persistence:
  enabled: false
  size: 10Gi
  storageClassName: ""
  accessModes: [ReadWriteOnce]

rbac:
  create: true

serviceAccount:
  create: true
  # Defaults to the name of the release.
  name: ""
  # For workload identity instead of store.existingSecret: eks.amazonaws.com/role-arn, iam.gke.io/gcp-service-account or
  # azure.workload.identity/client-id. The last one also sets the pod label that Azure requires.
  annotations: {}

metrics:
  # For the Prometheus Operator.
  serviceMonitor:
    enabled: false
    interval: 30s
    labels: {}
    # A Secret in the same namespace that holds a token with the role read-only. Required if access is enabled.
    tokenSecret: {name: holdfast-metrics, key: token}
    # A Secret with the CA of the server certificate. Required if TLS is enabled.
    caSecret: {name: holdfast-tls, key: ca.crt}

networkPolicy:
  enabled: true
  # The clients that can connect, as the `from` list of an ingress rule. If null, the policy allows JobManagers and TaskManagers in
  # any namespace (selected by Flink's label `component`), the Flink Kubernetes Operator if door.enabled is set, and Prometheus if
  # metrics.serviceMonitor is enabled. List other clients here, such as a pod that runs the CLI. [{namespaceSelector: {}}] allows
  # all pods. With null, an upgrade keeps an existing policy that allows all pods.
  clients: null
  # The addresses of the API server, which calls the webhook from outside the pod network. If empty and the webhook is enabled,
  # any address can connect.
  apiServerCidrs: []
  egress:
    enabled: true
    # The ports of the API server, the storage and its token service, allowed at any address. A network policy matches the API server's target port,
    # not port 443 of its Service: usually 6443, 8443 on minikube and 16443 on MicroK8s. If the bucket's credentials do not come
    # from store.existingSecret, the cloud's metadata service is also allowed.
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
    # Additional egress rules, for example for MinIO or HDFS.
    rules: []

podDisruptionBudget:
  # Applies only with more than one replica.
  enabled: true
  maxUnavailable: 1

# soft: prefer a different node for each replica. hard: require it. none: no anti-affinity.
antiAffinity: soft

pod:
  annotations: {}
  labels: {}
  env: []
  nodeSelector: {}
  tolerations: []
  # Replaces antiAffinity.
  affinity: {}
  topologySpreadConstraints: []
  priorityClassName: ""
  terminationGracePeriodSeconds: 40
  # For memory, see docs/operations/README.md#sizing-and-capacity. Do not set a CPU limit: a throttled leader can lose its lease.
  resources:
    requests: {cpu: 250m, memory: 256Mi}
    limits: {memory: 6Gi}

# On OpenShift, the chart omits the three default IDs below, because the restricted-v2 policy assigns them. auto: if the cluster
# serves security.openshift.io/v1. Set true with `helm template`, which does not contact the cluster.
openshift: auto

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

# A probe that is set here replaces the chart's default probe.
probes:
  startup: {}
  liveness: {}
  readiness: {}
