# One budget covers all zones: with a budget for each, all three could be evicted at once.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: evenkeel
spec:
  # Keep this at the number of servers minus one. `maxUnavailable: 1` is not equivalent: it ignores
  # a StatefulSet without a pod, and would then allow a second zone to be evicted.
  minAvailable: 2
  # A server that is not ready serves nobody. It must be possible to restart it, also if all are in that state.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: evenkeel
      app.kubernetes.io/component: server
