# Installs the Login controller, which delivers passwords to applications: kubectl apply -k deploy/logins
# Requires the mint service behind the APIService. On Knative, use knative/logins instead. See docs/applications/logins-and-rotation.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - crd.yaml
  - rbac.yaml
  - admission-policy.yaml
  - deployment.yaml
components:
  - ../image
