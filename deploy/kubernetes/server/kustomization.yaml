# What all servers have in common. Each folder of zones/ makes one server of it.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
labels:
  - includeSelectors: true
    pairs:
      app.kubernetes.io/name: evenkeel
      app.kubernetes.io/component: server
resources:
  - service.yaml
  - stateful-set.yaml
