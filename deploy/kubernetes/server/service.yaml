# A server keeps its address when its pod is recreated, so nobody waits for DNS caches to expire.
apiVersion: v1
kind: Service
metadata:
  name: evenkeel
spec:
  # Servers must reach each other before any of them can become ready.
  publishNotReadyAddresses: true
  # A service mesh takes a port named `grpc` or `http` for plaintext, and passes one named `tls-…` through.
  ports:
    - { name: tls-grpc, port: 7401, targetPort: grpc }
    - { name: tls-http, port: 7421, targetPort: http }
    - { name: tls-console, port: 7426, targetPort: console }
    - { name: metrics, port: 7431, targetPort: metrics }
    - { name: tls-peers, port: 7501, targetPort: peers }
