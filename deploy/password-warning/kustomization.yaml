# For Cozystack, once its charts read account Secrets. See docs/platform/tenants-on-cozystack.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - admission-policy.yaml
