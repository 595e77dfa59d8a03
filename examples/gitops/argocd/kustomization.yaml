# A single Application deploys the database, then the credentials, then the workload that uses them.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../database, ../login, ../api]
patches:
  - target: { kind: Job, name: orders-login-1 }
    patch: |
      apiVersion: batch/v1
      kind: Job
      metadata:
        name: orders-login-1
        annotations:
          # Not PostSync: that waits for pods which wait for the Secret.
          argocd.argoproj.io/hook: Sync
          argocd.argoproj.io/hook-delete-policy: BeforeHookCreation
          argocd.argoproj.io/sync-wave: "1"
      spec:
        ttlSecondsAfterFinished: 86400
  - target: { kind: Deployment, name: orders-api }
    patch: |
      apiVersion: apps/v1
      kind: Deployment
      metadata:
        name: orders-api
        annotations:
          argocd.argoproj.io/sync-wave: "2"
