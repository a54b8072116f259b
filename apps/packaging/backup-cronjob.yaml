# Backs up the cluster of statefulset.yaml every hour. See apps/manual/operate/backup.md.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: vesper-backups
spec:
  accessModes: [ReadWriteOnce]
  resources:
    # The volume needs room for one backup more than --keep.
    requests: {storage: 30Gi}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: vesper-backup
spec:
  # After a change, adjust --next-within.
  schedule: "17 * * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      # A run that hangs would block all later runs.
      activeDeadlineSeconds: 3000
      template:
        metadata:
          labels: {app: vesper-backup}
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 65532
            runAsGroup: 65532
            fsGroup: 65532
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: {type: RuntimeDefault}
          containers:
            - name: backup
              image: localhost/vesper:0.8.0
              command: [vesperctl, backup, --keep=24, --next-within=3h, /backups]
              env:
                - name: NAMESPACE
                  valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
                - name: DOMAIN
                  value: vesper-members.$(NAMESPACE).svc
                # Not the Service vesper, because all requests of one backup must reach the same member.
                - name: VESPER_ENDPOINTS
                  value: https://vesper-0.$(DOMAIN):2379,https://vesper-1.$(DOMAIN):2379,https://vesper-2.$(DOMAIN):2379
                - {name: VESPERCTL_CACERT, value: /etc/vesper/ca.crt}
                - {name: VESPERCTL_CERT, value: /etc/vesper/backup.crt}
                - {name: VESPERCTL_KEY, value: /etc/vesper/backup.key}
              resources:
                requests: {cpu: 100m, memory: 256Mi}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
              volumeMounts:
                - {name: backups, mountPath: /backups}
                - {name: tls, mountPath: /etc/vesper, readOnly: true}
          volumes:
            - name: backups
              persistentVolumeClaim: {claimName: vesper-backups}
            - name: tls
              secret: {secretName: vesper-backup-tls, defaultMode: 0440}
