name: Feature
description: Ask for an engine, a format or something else that is missing.
labels: [enhancement]
body:
  - type: textarea
    attributes:
      label: What do you want to do?
      description: For an engine, name its operator, and link to how it stores passwords.
    validations: {required: true}
  - type: textarea
    attributes:
      label: How do you do it today?
