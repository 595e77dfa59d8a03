# The part of the platform's ApplicationDefinition that this project reads, as the platform releases it: without
# spec.credentials, which the API server therefore drops until deploy/crd adds it.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: applicationdefinitions.cozystack.io
spec:
  group: cozystack.io
  scope: Cluster
  names:
    kind: ApplicationDefinition
    listKind: ApplicationDefinitionList
    plural: applicationdefinitions
    singular: applicationdefinition
  versions:
    - name: v1alpha1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          description: A kind of managed application and the Helm chart behind it.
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
              required: [application, release]
              properties:
                application:
                  description: The resource that tenants create.
                  type: object
                  required: [kind, openAPISchema, plural, singular]
                  properties:
                    kind:
                      type: string
                    openAPISchema:
                      description: The schema of its values, as JSON in a string.
                      type: string
                    plural:
                      type: string
                    singular:
                      type: string
                release:
                  description: The HelmRelease that stands for it.
                  type: object
                  required: [chartRef, prefix]
                  properties:
                    prefix:
                      description: What comes before the application's name in the name of its release.
                      type: string
                      pattern: ^[a-z0-9-]*$
                    labels:
                      type: object
                      additionalProperties:
                        type: string
                    chartRef:
                      type: object
                      required: [kind, name, namespace]
                      properties:
                        kind:
                          type: string
                        name:
                          type: string
                        namespace:
                          type: string
                secrets:
                  description: The Secrets of the release that a tenant may see. An exclusion wins.
                  type: object
                  properties:
                    exclude: &selectors
                      type: array
                      items:
                        description: Labels and names must both match.
                        type: object
                        properties:
                          matchLabels:
                            type: object
                            additionalProperties:
                              type: string
                          matchExpressions:
                            type: array
                            items:
                              type: object
                              required: [key, operator]
                              properties:
                                key:
                                  type: string
                                operator:
                                  type: string
                                values:
                                  type: array
                                  items:
                                    type: string
                          resourceNames:
                            description: Templates over .name, .kind and .namespace.
                            type: array
                            items:
                              type: string
                    include: *selectors
