# One budget covers all zones: with a budget for each, all three could go at once.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: evenkeel
spec:
  # Keep this at one less than there are servers. `maxUnavailable: 1` would not do, for it forgets
  # a StatefulSet that has no pod, and then lets a second zone go.
  minAvailable: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: evenkeel
      app.kubernetes.io/component: server
