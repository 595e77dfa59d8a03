# What the mint service needs in kube-system to run behind an APIService.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - rbac.yaml
