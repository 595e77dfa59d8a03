# docs/databases/rotating-the-admin-password.md
resources: [deploy/rotate-admin]
patches:
  - target: { kind: CronJob }
    patch: |
      - {op: replace, path: /spec/jobTemplate/spec/template/spec/containers/0/args, value: [orders]}
  - target: { kind: Role }
    patch: |
      - {op: test, path: /rules/0/resources, value: [secrets]}
      - {op: replace, path: /rules/0/resourceNames, value: [orders-db-admin]}
