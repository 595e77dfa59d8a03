# The platform's CredentialTemplate, without its schema.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: credentialtemplates.cozystack.io
spec:
  group: cozystack.io
  scope: Namespaced
  names: { kind: CredentialTemplate, plural: credentialtemplates }
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources: { status: {} }
      schema:
        openAPIV3Schema: { type: object, x-kubernetes-preserve-unknown-fields: true }
