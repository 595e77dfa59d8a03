# The second stage of a conversion, to be run after the charts have switched. Use kubectl apply -k with an overlay that
# sets the image. The job fails if any release is not converted yet. To run it again, delete the Job and reapply. See
# docs/platform/converting-applications.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../common
  - rbac.yaml
  - admission-policy.yaml
  - job.yaml
components:
  - ../../image
