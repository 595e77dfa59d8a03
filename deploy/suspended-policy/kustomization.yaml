# An optional policy for a worker or a Knative Service. See docs/platform/serverless-admission.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - admission-policy.yaml
