# Fails unless the source is in mode Reference. In mode Resource, events would carry Secret data.
- op: test
  path: /spec/mode
  value: Reference
- op: add
  path: /spec/resources/-
  value:
    apiVersion: v1
    kind: Secret
    # Skips account Secrets and Helm's history, which are the most numerous and the largest.
    selector:
      matchExpressions:
        - key: credentials.cozystack.io/account
          operator: DoesNotExist
        - key: owner
          operator: NotIn
          values: [helm]
