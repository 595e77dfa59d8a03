# The fields of the platform's TenantProjection that this project uses. A chart creates one to show part of a Secret
# to its tenant.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: tenantprojections.internal.cozystack.io
spec:
  group: internal.cozystack.io
  scope: Namespaced
  names:
    kind: TenantProjection
    listKind: TenantProjectionList
    plural: tenantprojections
    singular: tenantprojection
    shortNames: [tproj]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Ready
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].status
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
      schema:
        openAPIV3Schema:
          description: What of an application's Secrets its tenant is to see.
          type: object
          properties:
            apiVersion:
              type: string
            kind:
              type: string
            metadata:
              type: object
            spec:
              type: object
              required: [projections]
              properties:
                projections:
                  type: array
                  minItems: 1
                  items:
                    type: object
                    required: [sourceSecretName, type]
                    properties:
                      type:
                        description: What it is that is shown.
                        type: string
                        enum: [CACert]
                      sourceSecretName:
                        description: The Secret that has it, in the same namespace.
                        type: string
                        minLength: 1
                      sourceKey:
                        description: The key of that Secret.
                        type: string
                        default: ca.crt
            status:
              type: object
              properties:
                observedGeneration:
                  type: integer
                  format: int64
                conditions:
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [lastTransitionTime, message, reason, status, type]
                    properties:
                      type:
                        type: string
                        maxLength: 316
                        pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      status:
                        type: string
                        enum: ["True", "False", Unknown]
                      observedGeneration:
                        type: integer
                        format: int64
                        minimum: 0
                      lastTransitionTime:
                        type: string
                        format: date-time
                      reason:
                        type: string
                        minLength: 1
                        maxLength: 1024
                        pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      message:
                        type: string
                        maxLength: 32768
