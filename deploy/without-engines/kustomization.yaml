# Leaves out the role mintonce:engines, which can get any ConfigMap. The condition Applied is then Unknown.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {name: "mintonce:engines"}
    patch: |
      {$patch: delete, kind: Any, metadata: {name: any}}
