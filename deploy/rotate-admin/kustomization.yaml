# A CronJob that rotates the admin password of one AccountSet. It needs an overlay that sets the namespace, and replaces
# ACCOUNTSET and ADMIN_SECRET. See docs/databases/admin-user.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - rbac.yaml
  - cronjob.yaml
components:
  - ../image
