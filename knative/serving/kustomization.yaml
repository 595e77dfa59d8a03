# What knative/ and knative/standalone share. Kustomize does not let a folder build on its parent.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../deploy/base
  - service.yaml
components:
  - ../../deploy/image
