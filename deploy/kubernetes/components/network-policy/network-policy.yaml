# Limits who can reach the servers. Outbound connections stay open, for DNS, the arbiter and identity providers.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: evenkeel
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: evenkeel
      app.kubernetes.io/component: server
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: peers }]
      from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: evenkeel
              app.kubernetes.io/component: server
    # The pods of this namespace are the servers and their jobs.
    - ports: [{ port: grpc }, { port: http }, { port: console }]
      from:
        - podSelector: {}
        - namespaceSelector:
            matchLabels: { evenkeel/client: "true" }
    - ports: [{ port: metrics }]
      from:
        - namespaceSelector:
            matchLabels: { evenkeel/monitoring: "true" }
