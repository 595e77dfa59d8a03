name: Bug
description: Something does not work as documented.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: Never paste a password, a token or the data of a Secret. Report vulnerabilities privately, on the Security tab.
  - type: textarea
    attributes:
      label: What happened?
      description: The commands that you ran, their output, and what you expected.
    validations: {required: true}
  - type: textarea
    attributes:
      label: Your installation
      description: The versions of mintonce, Kubernetes and the engine's operator, and how you installed mintonce.
    validations: {required: true}
  - type: textarea
    attributes:
      label: Logs
      description: "`kubectl -n mintonce logs -l app.kubernetes.io/name=mintonce --tail=50`. The lines name users and namespaces."
      render: text
