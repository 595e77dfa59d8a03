# The helper that delivers passwords to applications: kubectl apply -k deploy/logins
# It needs mintonce behind the APIService. With mintonce on Knative, use knative/logins. See docs/logins.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - crd.yaml
  - rbac.yaml
  - admission-policy.yaml
  - deployment.yaml
components:
  - ../image
