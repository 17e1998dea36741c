# The scheduler preempts pods without regard for a disruption budget, so without this class two ordinary
# pods could take two zones down at once. Keep it above the classes of all other workloads.
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: evenkeel-server
value: 1000000000
description: Servers of the Evenkeel ledger, of which only one may be down at a time.
