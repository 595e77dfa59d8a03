# The tests' clients, and what stands in for Flux's source-controller and for Knative's networking layer.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: toolbox }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin }
subjects: [{ kind: ServiceAccount, name: default, namespace: toolbox }]
---
apiVersion: v1
kind: Service
metadata: { name: toolbox, namespace: toolbox }
spec:
  selector: { app: toolbox }
  ports: [{ name: http, port: 80 }, { name: charts, port: 81 }]
---
apiVersion: v1
kind: Pod
metadata: { name: toolbox, namespace: toolbox, labels: { app: toolbox } }
spec:
  # One test kills a process of the function.
  hostPID: true
  terminationGracePeriodSeconds: 1
  containers:
    - name: node
      image: docker.io/library/node:26
      command: [node, /toolbox/serve.ts]
      env: [{ name: NODE_EXTRA_CA_CERTS, value: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt }]
      volumeMounts: [{ name: files, mountPath: /toolbox }]
    - name: psql
      image: ghcr.io/cloudnative-pg/postgresql:15-minimal-trixie
      command: [sleep, infinity]
  volumes: [{ name: files, configMap: { name: toolbox } }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: helm-controller, namespace: toolbox }
spec:
  selector: { matchLabels: { app: helm-controller } }
  template:
    metadata: { labels: { app: helm-controller } }
    spec:
      containers:
        - name: manager
          image: ghcr.io/fluxcd/helm-controller:v1.4.0
          args: [--max-retry-delay=5s, --requeue-dependency=2s]
          env: [{ name: RUNTIME_NAMESPACE, value: toolbox }]
          volumeMounts: [{ name: tmp, mountPath: /tmp }]
      volumes: [{ name: tmp, emptyDir: {} }]
