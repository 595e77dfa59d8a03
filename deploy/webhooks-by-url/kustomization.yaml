# The admission webhooks of a platform, for a worker or a Knative Service behind HTTPS.
# Requires an overlay that sets the URLs. See deploy/webhooks-by-url/README.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../platform/webhooks
patches:
  # The mutating webhook is called first, and absorbs a cold start. Together, the two timeouts must stay below the 34
  # seconds that kube-apiserver allows for a write, or a webhook that hangs fails the write whatever its failurePolicy.
  - target: {kind: ValidatingWebhookConfiguration}
    patch: |
      - {op: replace, path: /webhooks/0/clientConfig, value: &to {url: "https://mintonce.invalid/admission/validate"}}
      - {op: replace, path: /webhooks/1/clientConfig, value: *to}
      - {op: replace, path: /webhooks/2/clientConfig, value: *to}
      - {op: replace, path: /webhooks/0/timeoutSeconds, value: 10}
      - {op: replace, path: /webhooks/1/timeoutSeconds, value: 10}
      - {op: replace, path: /webhooks/2/timeoutSeconds, value: 10}
  - target: {kind: MutatingWebhookConfiguration}
    patch: |
      - {op: replace, path: /webhooks/0/clientConfig, value: &to {url: "https://mintonce.invalid/admission/mutate"}}
      - {op: replace, path: /webhooks/1/clientConfig, value: *to}
      - {op: replace, path: /webhooks/0/timeoutSeconds, value: 20}
      - {op: replace, path: /webhooks/1/timeoutSeconds, value: 20}
  - target: {kind: (Validating|Mutating)WebhookConfiguration}
    patch: |
      - {op: replace, path: /metadata/labels/app.kubernetes.io~1component, value: admission}
