# The CronJob that syncs account Secrets. Shared by ../common and knative/sweep.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - sweep.yaml
components:
  - ../../image
