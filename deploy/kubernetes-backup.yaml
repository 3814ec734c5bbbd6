# A backup every night, of which the last 14 are kept: kubectl apply -f deploy/kubernetes-backup.yaml
#
# docs/deploy/kubernetes.md says how to restore one.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: archipel-backups
spec:
  # Choose a storage class that does not fail together with the nodes' volumes. All nodes read it during a restore.
  accessModes: [ReadWriteMany]
  resources: { requests: { storage: 150Gi } }
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: archipel-backup
spec:
  schedule: "0 3 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # 23 hours. A job that hangs would otherwise prevent all later ones.
      activeDeadlineSeconds: 82800
      # The backup is written, but an old one cannot be deleted. Each further try would displace that of another day.
      podFailurePolicy:
        rules: [{ action: FailJob, onExitCodes: { operator: In, values: [2] } }]
      template:
        metadata:
          # With the label of the nodes, the pod would count as one of them.
          labels: { app.kubernetes.io/name: archipel-backup }
        spec:
          restartPolicy: Never
          # Otherwise Kubernetes sets ARCHIPEL_PORT to the address of the Service `archipel`.
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 65532
            runAsGroup: 65532
            fsGroup: 65532
            seccompProfile: { type: RuntimeDefault }
          containers:
            - name: backup
              image: archipel
              imagePullPolicy: IfNotPresent
              args: [backup, /backups, --keep=14]
              env:
                # Not the Service for clients: all parts of a backup must come from the same node.
                - name: ARCHIPEL_CLUSTER
                  value: archipel-0.archipel-nodes:3000,archipel-1.archipel-nodes:3000,archipel-2.archipel-nodes:3000
              envFrom:
                # ARCHIPEL_USER and ARCHIPEL_PASSWORD, or ARCHIPEL_CACERT and ARCHIPEL_CERT, if the cluster needs them.
                - secretRef: { name: archipel-backup, optional: true }
              resources:
                requests: { cpu: 100m, memory: 64Mi }
                limits: { memory: 512Mi }
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: { drop: [ALL] }
              volumeMounts:
                - { name: backups, mountPath: /backups }
                - { name: certs, mountPath: /certs, readOnly: true }
          volumes:
            - name: backups
              persistentVolumeClaim: { claimName: archipel-backups }
            - name: certs
              secret: { secretName: archipel-backup-certs, optional: true, defaultMode: 0440 }
