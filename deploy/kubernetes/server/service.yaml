# A server keeps its address when its pod is recreated, so nobody waits for DNS caches to expire.
apiVersion: v1
kind: Service
metadata:
  name: evenkeel
spec:
  # Servers must reach each other before any of them can become ready.
  publishNotReadyAddresses: true
  ports:
    - { name: grpc, port: 7401, targetPort: grpc }
    - { name: http, port: 7421, targetPort: http }
    - { name: metrics, port: 7431, targetPort: metrics }
    - { name: peers, port: 7501, targetPort: peers }
