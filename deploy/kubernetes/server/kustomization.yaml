# What all servers have in common. Each folder of zones/ derives one server from this.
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
