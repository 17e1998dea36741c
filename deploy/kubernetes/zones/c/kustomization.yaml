apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../server
nameSuffix: -c
labels:
  - includeSelectors: true
    pairs:
      app.kubernetes.io/instance: evenkeel-c
  - includeTemplates: true
    pairs:
      evenkeel/zone: c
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
              topology.kubernetes.io/zone: zone-c
            volumes:
              - name: config
                secret:
                  secretName: evenkeel-c
