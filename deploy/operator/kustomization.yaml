# The operator that keeps users in PostgreSQL, MySQL and MariaDB servers: kubectl apply -k deploy/operator
# It never calls mintonce, so it is the same behind the APIService and on Knative. See docs/account-sets.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - crd.yaml
  - rbac.yaml
  - admission-policy.yaml
  - deployment.yaml
  - people.yaml
components:
  - ../image
