# For a cluster with institutions: add `day-close` to the resources of ../kustomization.yaml.
# docs/develop/bank.md has the other steps.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
labels:
  - includeSelectors: true
    pairs:
      app.kubernetes.io/name: evenkeel
      app.kubernetes.io/component: day-close
resources:
  - deployment.yaml
