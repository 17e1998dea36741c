apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: evenkeel
spec:
  serviceName: evenkeel
  replicas: 1
  # Rolling updates ignore the disruption budget, and would restart all zones at once.
  updateStrategy:
    type: OnDelete
  template:
    spec:
      automountServiceAccountToken: false
      priorityClassName: evenkeel-server
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          # Kustomize would add the labels of one server to `matchLabels`, hence the expressions.
          requiredDuringSchedulingIgnoredDuringExecution:
            # Two zones of the ledger never share a zone of Kubernetes, even if zones/ names it twice.
            - topologyKey: topology.kubernetes.io/zone
              labelSelector:
                matchExpressions:
                  - { key: app.kubernetes.io/name, operator: In, values: [evenkeel] }
                  - { key: app.kubernetes.io/component, operator: In, values: [server] }
              mismatchLabelKeys: [evenkeel/zone]
            # A second pod would be the same server with another disk, so it is never scheduled.
            - topologyKey: topology.kubernetes.io/zone
              labelSelector:
                matchExpressions:
                  - { key: app.kubernetes.io/component, operator: In, values: [server] }
              matchLabelKeys: [app.kubernetes.io/instance]
      containers:
        - name: server
          image: evenkeel
          # The configuration names the Service's address, at which a pod can't listen.
          env:
            - { name: EVENKEEL_LISTEN, value: "0.0.0.0:7401" }
            - { name: EVENKEEL_METRICS_LISTEN, value: "0.0.0.0:7431" }
            - { name: EVENKEEL_PEER_LISTEN, value: "0.0.0.0:7501" }
            # The HTTP/JSON API is off without this line, which `init --http` needs too.
            # - { name: EVENKEEL_HTTP_LISTEN, value: "0.0.0.0:7421" }
            # The console is off without this line, which `init --console` needs too.
            # - { name: EVENKEEL_CONSOLE_LISTEN, value: "0.0.0.0:7426" }
            # `loan cost` prices these cores, and would otherwise price the whole node.
            - name: CPU_REQUEST
              valueFrom:
                resourceFieldRef: { resource: requests.cpu }
          ports:
            - { name: grpc, containerPort: 7401 }
            - { name: http, containerPort: 7421 }
            - { name: console, containerPort: 7426 }
            - { name: metrics, containerPort: 7431 }
            - { name: peers, containerPort: 7501 }
          startupProbe:
            httpGet: { port: metrics, path: /livez }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 30
          livenessProbe:
            httpGet: { port: metrics, path: /livez }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { port: metrics, path: /readyz }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          # There is no limit on CPU, because a throttled leader misses its heartbeats.
          resources:
            requests: { cpu: "2", memory: 4Gi }
            limits: { memory: 4Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - { name: config, mountPath: /etc/evenkeel, readOnly: true }
            - { name: data, mountPath: /var/lib/evenkeel }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: config
          secret:
            secretName: evenkeel
            defaultMode: 0440
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 100Gi
