/** A manifest as a chart of Cozystack 1.8 renders it, for the release of `examples/local-development/broker.yaml`. */
export const TEMPLATE = `
apiVersion: cozystack.io/v1alpha1
kind: CredentialTemplate
metadata: { name: broker-jobs.producer, namespace: tenant-demo }
spec:
  username: Producer
  format: { name: sha256 }
  secret: { labels: { reconcile.fluxcd.io/watch: Enabled } }
`

/** Its Secret in the output of `kubectl get`. */
export const TEMPLATE_SECRET = `
apiVersion: v1
kind: Secret
metadata:
  name: broker-jobs.producer.account
  namespace: tenant-demo
  ownerReferences: [{ apiVersion: cozystack.io/v1alpha1, kind: CredentialTemplate, name: broker-jobs.producer, uid: abc }]
`
