# Three zones with a server each: `kubectl apply -k deploy/kubernetes`. Name your image here, and
# your zones in zones/. docs/operate/deploy.md has the other steps.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: evenkeel
images:
  - name: evenkeel
    newName: registry.example/evenkeel
    newTag: 0.6.0
resources:
  - namespace.yaml
  - disruption-budget.yaml
  - priority-class.yaml
  - zones/a
  - zones/b
  - zones/c
components:
  # - components/backup
  # - components/monitoring
  # - components/network-policy
  # This one changes the pods of the others, so it comes last.
  - components/fs-group
