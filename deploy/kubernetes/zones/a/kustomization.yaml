apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../server
nameSuffix: -a
labels:
  - includeSelectors: true
    pairs:
      app.kubernetes.io/instance: evenkeel-a
  - includeTemplates: true
    pairs:
      evenkeel/zone: a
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
              topology.kubernetes.io/zone: zone-a
            volumes:
              - name: config
                secret:
                  secretName: evenkeel-a
