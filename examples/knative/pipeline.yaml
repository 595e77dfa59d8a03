# A pod that calls the mint service on Knative, as a pipeline would. It belongs to examples/getting-started.
# See docs/installation/running-on-knative.md.
apiVersion: v1
kind: ServiceAccount
metadata: { name: pipeline, namespace: db }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: pipeline, namespace: db }
rules:
  - apiGroups: [core.cozystack.io, credentials.cozystack.io]
    resources: [credentials/mint, credentials/revoke]
    resourceNames: [orders.analysts]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: pipeline, namespace: db }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: pipeline }
subjects:
  - { kind: ServiceAccount, name: pipeline, namespace: db }
---
apiVersion: v1
kind: Pod
metadata: { name: pipeline, namespace: db }
spec:
  serviceAccountName: pipeline
  automountServiceAccountToken: false
  terminationGracePeriodSeconds: 1
  securityContext:
    runAsNonRoot: true
    runAsUser: 65534
    seccompProfile: { type: RuntimeDefault }
  containers:
    - name: curl
      image: docker.io/curlimages/curl:8.16.0
      command: [sleep, infinity]
      securityContext:
        allowPrivilegeEscalation: false
        capabilities: { drop: [ALL] }
      volumeMounts:
        - { name: token, mountPath: /var/run/secrets/mintonce, readOnly: true }
  volumes:
    # Only the mint service accepts a token with this audience. The kubelet renews it.
    - name: token
      projected:
        sources:
          - serviceAccountToken: { path: token, audience: mintonce }
