# Two runners in different zones, so that days are closed while a node or a zone is lost. A CronJob
# would wait for the pod on a lost node, which never ends. Runs that overlap book nothing twice.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: evenkeel-day-close
spec:
  replicas: 2
  template:
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels:
              app.kubernetes.io/component: day-close
          # During an update, the pods that are about to go must not count.
          matchLabelKeys: [pod-template-hash]
      containers:
        - name: day-close
          image: evenkeel
          # The command finds out by itself which dates have ended, and the next run is the retry.
          # A run that hangs would block all later ones, so it is stopped after 2 hours.
          command:
            - sh
            - -c
            - trap 'exit 0' TERM; while :; do timeout 2h evenkeel day close --all & wait; sleep 60 & wait; done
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
