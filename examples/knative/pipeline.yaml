# A pod that calls the mint service on Knative, as a pipeline would. It belongs to examples/getting-started.
# See docs/mint-service/running-on-knative.md.
apiVersion: v1
kind: ServiceAccount
metadata: { name: pipeline, namespace: db }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: pipeline, namespace: db }
rules:
  - apiGroups: [core.cozystack.io, credentials.cozystack.io]
    resources: [credentials, credentials/mint, credentials/revoke]
    resourceNames: [orders.analysts]
    verbs: [get, create]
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
    - name: plugins
      image: kind.local/mintonce:0.13.0 # the image that you have built
      # The image has no shell. This keeps the container running.
      command: [node, -e, "setInterval(() => {}, 60000)"]
      env:
        - { name: POD_NAMESPACE, value: db }
        - { name: MINTONCE_SERVER, value: http://mintonce.mintonce.svc.cluster.local }
        - { name: MINTONCE_TOKEN_FILE, value: /var/run/secrets/mintonce/token }
      securityContext:
        allowPrivilegeEscalation: false
        capabilities: { drop: [ALL] }
      volumeMounts:
        - { name: token, mountPath: /var/run/secrets/mintonce, readOnly: true }
        - { name: tmp, mountPath: /tmp }
  volumes:
    # Only the mint service accepts a token with this audience. The kubelet renews it.
    - name: token
      projected:
        sources:
          - serviceAccountToken: { path: token, audience: mintonce }
    # Commands that run at the same time coordinate through this directory.
    - name: tmp
      emptyDir: {}
