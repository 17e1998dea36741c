# A server keeps its address when its pod is made anew, so nobody waits for DNS caches to expire.
apiVersion: v1
kind: Service
metadata:
  name: evenkeel
spec:
  # No server gets ready before it has reached another one.
  publishNotReadyAddresses: true
  ports:
    - { name: grpc, port: 7401, targetPort: grpc }
    - { name: metrics, port: 7431, targetPort: metrics }
    - { name: peers, port: 7501, targetPort: peers }
