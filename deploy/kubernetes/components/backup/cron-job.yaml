# The interval is the recovery point objective: a restore loses what was booked after the last run began.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: evenkeel-backup
spec:
  schedule: "*/15 * * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # The next run is the retry.
      backoffLimit: 0
      # A run that hangs would block all later ones. Raise this if a backup takes longer.
      activeDeadlineSeconds: 7200
      template:
        metadata:
          labels:
            app.kubernetes.io/name: evenkeel
            app.kubernetes.io/component: backup
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          securityContext:
            runAsNonRoot: true
            seccompProfile:
              type: RuntimeDefault
          containers:
            - name: backup
              image: evenkeel
              command:
                [evenkeel, backup, $(TARGET), --access-log, --policy, /etc/evenkeel/policy.txt]
              env:
                - { name: EVENKEEL_CLIENT, value: /etc/evenkeel/client.json }
              # TARGET, which is s3://BUCKET/PREFIX, the keys to encrypt to, and the bucket's settings.
              envFrom:
                - secretRef: { name: evenkeel-jobs-backup-env }
              resources:
                requests: { cpu: 500m, memory: 512Mi }
                limits: { memory: 2Gi }
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities:
                  drop: [ALL]
              volumeMounts:
                - { name: client, mountPath: /etc/evenkeel, readOnly: true }
                - { name: tmp, mountPath: /tmp }
          volumes:
            - name: client
              secret:
                secretName: evenkeel-jobs-backup
                defaultMode: 0440
            - name: tmp
              emptyDir: {}
