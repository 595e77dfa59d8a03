# Installs the AccountSet operator, which manages PostgreSQL, MySQL and MariaDB users: kubectl apply -k deploy/operator
# It never calls the mint service and works with both the APIService and Knative. See docs/databases/accountsets.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - crd.yaml
  - rbac.yaml
  - admission-policy.yaml
  - deployment.yaml
  - people.yaml
  - risky-edits.yaml
components:
  - ../image
