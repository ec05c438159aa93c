# A backup every night, of an installation by the chart in the namespace holdfast; the newest 14 are kept.
#
#     kubectl -n holdfast create secret generic holdfast-backup --from-file=token     # of a line `admin *` in the access file
#     kubectl -n holdfast apply -f backup.yaml
#
# On OpenShift, remove runAsUser, runAsGroup and fsGroup (docs/operations/kubernetes.md#openshift).
apiVersion: batch/v1
kind: CronJob
metadata:
  name: holdfast-backup
  namespace: holdfast
spec:
  schedule: "0 2 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      template:
        metadata:
          labels: {app: holdfast-backup}
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 7070
            runAsGroup: 7070
            fsGroup: 7070
            seccompProfile: {type: RuntimeDefault}
          containers:
            - name: backup
              image: holdfast:0.8.0
              command: [holdfast, backup, /backups, --keep, "14"]
              env:
                - {name: HOLDFAST_ENDPOINT, value: "https://holdfast.holdfast.svc:7070"}
                - {name: HOLDFAST_CA_FILE, value: /etc/holdfast/tls/ca.crt}
                - {name: HOLDFAST_TOKEN_FILE, value: /etc/holdfast/backup/token}
              securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
              volumeMounts:
                - {name: backups, mountPath: /backups}
                - {name: ca, mountPath: /etc/holdfast/tls, readOnly: true}
                - {name: token, mountPath: /etc/holdfast/backup, readOnly: true}
          volumes:
            - name: backups
              persistentVolumeClaim: {claimName: holdfast-backup}
            - name: ca
              secret: {secretName: holdfast-tls, items: [{key: ca.crt, path: ca.crt}]}
            - name: token
              secret: {secretName: holdfast-backup}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: holdfast-backup
  namespace: holdfast
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 10Gi}}
---
# Beside the chart's own policy, which lets in Flink only.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: holdfast-backup
  namespace: holdfast
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: holdfast}
  policyTypes: [Ingress]
  ingress:
    - from: [{podSelector: {matchLabels: {app: holdfast-backup}}}]
      ports: [{port: 7070, protocol: TCP}]
