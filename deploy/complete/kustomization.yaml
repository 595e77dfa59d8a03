# Installs the mint service, the Login controller and the AccountSet operator: kubectl apply -k deploy/complete
# All three use the same image, which you can override with one `images` entry in an overlay. See docs/databases/accountsets.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../standalone
  - ../logins
  - ../operator
