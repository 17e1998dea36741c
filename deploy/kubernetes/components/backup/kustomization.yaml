# docs/operate/deploy.md has the steps that go with this component.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - cron-job.yaml
