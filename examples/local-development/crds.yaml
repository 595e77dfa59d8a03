# Minimal CRDs for a development cluster that has neither Cozystack nor Flux. See docs/mint-service/running-as-a-worker.md.
#
# Use only `kubectl create` with this file. The real CRDs have the same names: `kubectl apply` would overwrite them, and
# `kubectl delete` would delete them together with every definition and release.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: applicationdefinitions.cozystack.io
  labels:
    credentials.cozystack.io/development: "true" # allows `npm start` to sync every release in this cluster
spec:
  group: cozystack.io
  scope: Cluster
  names: { kind: ApplicationDefinition, plural: applicationdefinitions }
  versions:
    - name: v1alpha1
      served: true
      storage: true
      schema:
        openAPIV3Schema: { type: object, x-kubernetes-preserve-unknown-fields: true }
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: helmreleases.helm.toolkit.fluxcd.io
spec:
  group: helm.toolkit.fluxcd.io
  scope: Namespaced
  names: { kind: HelmRelease, plural: helmreleases }
  versions:
    - name: v2
      served: true
      storage: true
      subresources: { status: {} }
      schema:
        openAPIV3Schema: { type: object, x-kubernetes-preserve-unknown-fields: true }
