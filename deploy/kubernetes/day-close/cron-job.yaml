# The command finds out by itself which dates have ended, so the schedule needs no time zone.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: evenkeel-day-close
spec:
  schedule: "* * * * *"
  # A second run would be safe, but would double the load of a day's work.
  concurrencyPolicy: Forbid
  # Without a deadline, Kubernetes counts every start that a long run has made it miss.
  startingDeadlineSeconds: 60
  jobTemplate:
    spec:
      # The next minute's run is the retry.
      backoffLimit: 0
      template:
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 1000
            runAsGroup: 1000
            fsGroup: 1000
            seccompProfile:
              type: RuntimeDefault
          containers:
            - name: day-close
              image: evenkeel
              args: [day, close, --all]
              env:
                - { name: EVENKEEL_CLIENT, value: /etc/evenkeel/client.json }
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
                secretName: evenkeel-day-close
                defaultMode: 0440
            - name: tmp
              emptyDir: {}
