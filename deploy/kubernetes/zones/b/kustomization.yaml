apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../server
nameSuffix: -b
labels:
  - includeSelectors: true
    pairs:
      app.kubernetes.io/instance: evenkeel-b
  - includeTemplates: true
    pairs:
      evenkeel/zone: b
patches:
  - patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata:
        name: evenkeel
      spec:
        template:
          spec:
            nodeSelector:
              topology.kubernetes.io/zone: zone-b
            volumes:
              - name: config
                secret:
                  secretName: evenkeel-b
