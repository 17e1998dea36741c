# For the Prometheus operator.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: evenkeel
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: evenkeel
      app.kubernetes.io/component: server
  endpoints:
    - port: metrics
      interval: 10s
      scheme: https
      tlsConfig:
        ca: { secret: { name: evenkeel-prometheus, key: ca.crt } }
        cert: { secret: { name: evenkeel-prometheus, key: prometheus.crt } }
        keySecret: { name: evenkeel-prometheus, key: prometheus.key }
      relabelings:
        # A server's certificate names its Service, and not the address of its pod.
        - sourceLabels: [__meta_kubernetes_service_name, __meta_kubernetes_namespace]
          regex: (.+);(.+)
          targetLabel: __address__
          replacement: $1.$2.svc:7431
        - { targetLabel: job, replacement: evenkeel }
        - { sourceLabels: [__meta_kubernetes_namespace], targetLabel: cluster }
