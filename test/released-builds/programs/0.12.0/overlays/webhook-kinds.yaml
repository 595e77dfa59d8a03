# docs/platform/syncing-account-secrets.md
resources: [deploy/apiserver]
patches:
  - target: { kind: ValidatingWebhookConfiguration, name: mintonce }
    patch: |
      - {op: replace, path: /webhooks/0/objectSelector/matchExpressions/0/values, value: &kinds [Postgres, RabbitMQ]}
      - {op: replace, path: /webhooks/1/objectSelector/matchExpressions/0/values, value: *kinds}
      - {op: replace, path: /webhooks/2/objectSelector/matchExpressions/0/values, value: *kinds}
  - target: { kind: MutatingWebhookConfiguration, name: mintonce }
    patch: |
      - {op: replace, path: /webhooks/0/objectSelector/matchExpressions/0/values, value: &kinds [Postgres, RabbitMQ]}
      - {op: replace, path: /webhooks/1/objectSelector/matchExpressions/0/values, value: *kinds}
