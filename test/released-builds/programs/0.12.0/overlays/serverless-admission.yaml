# docs/platform/serverless-admission.md
resources: [knative, deploy/webhooks-by-url]
patches:
  - target: { group: serving.knative.dev, kind: Service, name: mintonce }
    patch: |
      - op: add
        path: /spec/template/spec/containers/0/env/-
        value: {name: MINTONCE_ADMISSION_TOKENS, valueFrom: {secretKeyRef: {name: mintonce-admission, key: tokens}}}
  - target: { kind: ValidatingWebhookConfiguration, name: mintonce }
    patch: |
      - {op: replace, path: /webhooks/0/clientConfig, value: &to {url: "https://mintonce.example.org/admission/validate"}}
      - {op: replace, path: /webhooks/1/clientConfig, value: *to}
      - {op: replace, path: /webhooks/2/clientConfig, value: *to}
  - target: { kind: MutatingWebhookConfiguration, name: mintonce }
    patch: |
      - {op: replace, path: /webhooks/0/clientConfig, value: &to {url: "https://mintonce.example.org/admission/mutate"}}
      - {op: replace, path: /webhooks/1/clientConfig, value: *to}
