variant: platform
port: 10250
rbac: { kubeSystem: false }
webhooks: { failurePolicy: Fail, timeoutSeconds: 5, kinds: [Postgres, Kafka] }
