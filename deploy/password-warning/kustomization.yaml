# Part of every platform variant. Apply it yourself only for a worker. See docs/platform/cozystack.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - admission-policy.yaml
