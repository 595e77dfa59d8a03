# For the mint service behind an APIService. On Knative, use the other generator.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [who-mints.yaml, generator-apiservice.yaml, external-secret.yaml]
