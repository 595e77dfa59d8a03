resources: [deploy/operator]
patches:
  - target: { kind: ValidatingAdmissionPolicy, name: mintonce-people }
    patch: |
      - {op: test, path: /spec/variables/10/name, value: writable}
      - {op: replace, path: /spec/variables/10/expression, value: "[]"}
