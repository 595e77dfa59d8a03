# Hand-written schemas for the fields of Knative Eventing's sources that this project uses. Field names follow
# knative.dev/eventing, pkg/apis/sources/v1 (apiserver_types.go, ping_types.go) and knative.dev/pkg, apis/duck/v1
# (source_types.go, destination.go). Allowed values follow apiserver_validation.go. Any other field is refused.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: apiserversources.sources.knative.dev
spec:
  group: sources.knative.dev
  scope: Namespaced
  names:
    kind: ApiServerSource
    listKind: ApiServerSourceList
    plural: apiserversources
    singular: apiserversource
  versions:
    - name: v1
      served: true
      storage: true
      subresources:
        status: {}
      schema:
        openAPIV3Schema:
          description: Sends what happens to objects of the Kubernetes API to a sink, an event each.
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
              required: [resources, sink]
              properties:
                mode:
                  description: Whether an event has a reference to the object or the whole of it.
                  type: string
                  enum: [Reference, Resource]
                  default: Reference
                serviceAccountName:
                  description: Who lists and watches, in the namespace of the source.
                  type: string
                resources:
                  type: array
                  minItems: 1
                  items:
                    type: object
                    required: [apiVersion, kind]
                    properties:
                      apiVersion:
                        type: string
                      kind:
                        type: string
                      selector:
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
                namespaceSelector:
                  description: The namespaces that are watched. Empty means all, absent the one of the source.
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
                sink:
                  description: Where events are sent.
                  type: object
                  properties:
                    ref:
                      description: What has an address in its status.
                      type: object
                      required: [apiVersion, kind, name]
                      properties:
                        apiVersion:
                          type: string
                        kind:
                          type: string
                        name:
                          type: string
                        namespace:
                          type: string
                    uri:
                      description: Beside a ref, a path at its address.
                      type: string
                    CACerts:
                      type: string
                    audience:
                      description: What the source's token is for, with the feature authentication-oidc.
                      type: string
                ceOverrides:
                  type: object
                  properties:
                    extensions:
                      description: Attributes that every event is given.
                      type: object
                      additionalProperties:
                        type: string
            status:
              type: object
              x-kubernetes-preserve-unknown-fields: true
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: pingsources.sources.knative.dev
spec:
  group: sources.knative.dev
  scope: Namespaced
  names:
    kind: PingSource
    listKind: PingSourceList
    plural: pingsources
    singular: pingsource
  versions:
    - name: v1
      served: true
      storage: true
      subresources:
        status: {}
      schema:
        openAPIV3Schema:
          description: Sends the same event to a sink, again and again.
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
              required: [sink]
              properties:
                schedule:
                  description: As in crontab(5); "@every" is refused.
                  type: string
                timezone:
                  type: string
                contentType:
                  type: string
                data:
                  type: string
                dataBase64:
                  type: string
                sink:
                  description: Where events are sent.
                  type: object
                  properties:
                    ref:
                      description: What has an address in its status.
                      type: object
                      required: [apiVersion, kind, name]
                      properties:
                        apiVersion:
                          type: string
                        kind:
                          type: string
                        name:
                          type: string
                        namespace:
                          type: string
                    uri:
                      description: Beside a ref, a path at its address.
                      type: string
                    CACerts:
                      type: string
                    audience:
                      description: What the source's token is for, with the feature authentication-oidc.
                      type: string
                ceOverrides:
                  type: object
                  properties:
                    extensions:
                      description: Attributes that every event is given.
                      type: object
                      additionalProperties:
                        type: string
            status:
              type: object
              x-kubernetes-preserve-unknown-fields: true
