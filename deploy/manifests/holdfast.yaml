# Holdfast on Kubernetes: what the chart in deploy/helm/holdfast renders with its default values; ./test chart --write makes it again.
# It expects the Secrets holdfast-storage, holdfast-tls and holdfast-access (docs/operations/kubernetes.md) and a store at s3://holdfast/holdfast.
#
#     kubectl create namespace holdfast
#     kubectl apply -f holdfast.yaml
#
# On OpenShift, remove runAsUser, runAsGroup and fsGroup (docs/operations/kubernetes.md#openshift).
---
# Source: holdfast/templates/network.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: holdfast
  namespace: holdfast
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.8.0
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: holdfast
      app.kubernetes.io/instance: holdfast
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{port: 7070, protocol: TCP}]
      from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: holdfast
              app.kubernetes.io/instance: holdfast
        - namespaceSelector: {}
          podSelector:
            matchExpressions: [{key: component, operator: In, values: [jobmanager, taskmanager]}]
  egress:
    - ports:
        - {port: 53, protocol: UDP}
        - {port: 53, protocol: TCP}
        - {port: 5353, protocol: UDP}
        - {port: 5353, protocol: TCP}
    - ports: [{port: 7070, protocol: TCP}]
      to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: holdfast
              app.kubernetes.io/instance: holdfast
    - ports:
        - {port: 6123, protocol: TCP}
        - {port: 8081, protocol: TCP}
      to:
        - namespaceSelector: {}
          podSelector:
            matchLabels:
              component: jobmanager
    - ports:
        - {port: 443, protocol: TCP}
        - {port: 6443, protocol: TCP}
        - {port: 8443, protocol: TCP}
        - {port: 16443, protocol: TCP}
---
# Source: holdfast/templates/network.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: holdfast
  namespace: holdfast
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.8.0
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: holdfast
      app.kubernetes.io/instance: holdfast
---
# Source: holdfast/templates/rbac.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: holdfast
  namespace: holdfast
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.8.0
automountServiceAccountToken: false
---
# Source: holdfast/templates/configmap.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: holdfast
  namespace: holdfast
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.8.0
data:
  holdfastd.yaml: |
    election: "kubernetes"
    election.kubernetes.lease: "holdfast"
    election.kubernetes.lease-duration: "6s"
    election.kubernetes.namespace: "holdfast"
    election.kubernetes.renew-deadline: "4s"
    election.kubernetes.retry-period: "1s"
    gc.state-dir: "/var/lib/holdfast/@gc"
    listen: "[::]:7070"
    listen.tls.certificate-file: "/etc/holdfast/tls/tls.crt"
    listen.tls.key-file: "/etc/holdfast/tls/tls.key"
    s3.credentials: "file"
    s3.credentials-file: "/etc/holdfast/storage/credentials"
    security.access-file: "/etc/holdfast/access/access"
    store: "s3://holdfast/holdfast"
    store.snapshot-records: "200"
---
# Source: holdfast/templates/rbac.yaml
# Leader election. RBAC cannot restrict `create` to a resource name.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: holdfast
  namespace: holdfast
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.8.0
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [holdfast]
    verbs: [get, update, watch]
---
# Source: holdfast/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: holdfast
  namespace: holdfast
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.8.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: holdfast
subjects:
  - kind: ServiceAccount
    name: holdfast
    namespace: holdfast
---
# Source: holdfast/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: holdfast
  namespace: holdfast
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.8.0
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
  ports:
    - name: https
      port: 7070
      protocol: TCP
      targetPort: rpc
---
# Source: holdfast/templates/services.yaml
# Gives each replica the DNS name that it advertises to the other replicas and to clients.
apiVersion: v1
kind: Service
metadata:
  name: holdfast-replicas
  namespace: holdfast
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.8.0
    app.kubernetes.io/component: replicas
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
  ports:
    - name: https
      port: 7070
      protocol: TCP
      targetPort: rpc
---
# Source: holdfast/templates/statefulset.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: holdfast
  namespace: holdfast
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.8.0
spec:
  replicas: 3
  serviceName: holdfast-replicas
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/name: holdfast
      app.kubernetes.io/instance: holdfast
  template:
    metadata:
      labels:
        app.kubernetes.io/name: holdfast
        app.kubernetes.io/instance: holdfast
        app.kubernetes.io/version: "0.8.0"
        app.kubernetes.io/managed-by: Helm
        helm.sh/chart: holdfast-0.8.0
      annotations:
        holdfast.io/config: "e03524114675b7d1"
    spec:
      serviceAccountName: holdfast
      automountServiceAccountToken: true
      enableServiceLinks: false
      terminationGracePeriodSeconds: 40
      securityContext:
        fsGroup: 7070
        runAsGroup: 7070
        runAsNonRoot: true
        runAsUser: 7070
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: holdfast
                    app.kubernetes.io/instance: holdfast
      containers:
        - name: holdfastd
          image: "holdfast:0.8.0"
          imagePullPolicy: IfNotPresent
          args:
            - --config
            - /etc/holdfast/config/holdfastd.yaml
            - -D
            - advertise=$(POD_NAME).holdfast-replicas.holdfast.svc:7070
            - -D
            - replica.name=$(POD_NAME)
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: HOLDFAST_POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
          ports:
            - {name: rpc, containerPort: 7070, protocol: TCP}
          # The replica serves until the Service has stopped sending new connections to it.
          lifecycle:
            preStop:
              exec: {command: [sleep, "2"]}
          startupProbe:
            httpGet:
              path: /healthz
              port: rpc
              scheme: HTTPS
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 150
          livenessProbe:
            httpGet:
              path: /healthz
              port: rpc
              scheme: HTTPS
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /healthz?ready=1
              port: rpc
              scheme: HTTPS
            periodSeconds: 2
            timeoutSeconds: 5
          resources:
            limits:
              memory: 6Gi
            requests:
              cpu: 250m
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
            - {name: config, mountPath: /etc/holdfast/config, readOnly: true}
            - {name: storage, mountPath: /etc/holdfast/storage, readOnly: true}
            - {name: tls, mountPath: /etc/holdfast/tls, readOnly: true}
            - {name: access, mountPath: /etc/holdfast/access, readOnly: true}
            - {name: data, mountPath: /var/lib/holdfast}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: config
          configMap: {name: holdfast}
        - name: storage
          secret: {secretName: holdfast-storage, defaultMode: 0440}
        - name: tls
          secret: {secretName: holdfast-tls, defaultMode: 0440}
        - name: access
          secret: {secretName: holdfast-access, defaultMode: 0440}
        - name: data
          emptyDir: {sizeLimit: 1Gi}
        - name: tmp
          emptyDir: {sizeLimit: 1Gi}
