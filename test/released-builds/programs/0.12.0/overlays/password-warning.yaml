# docs/platform/tenants-on-cozystack.md
resources: [deploy/password-warning]
patches:
  - target: { kind: ValidatingAdmissionPolicy }
    patch: |
      - {op: replace, path: /spec/matchConstraints/resourceRules/0/resources, value: [postgreses, rabbitmqs]}
