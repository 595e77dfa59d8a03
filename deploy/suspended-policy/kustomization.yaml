# An optional policy for a worker or a Knative Service. See deploy/webhooks-by-url/README.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - admission-policy.yaml
