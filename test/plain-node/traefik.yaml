apiVersion: v1
kind: Namespace
metadata: { name: traefik }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: traefik }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin }
subjects: [{ kind: ServiceAccount, name: default, namespace: traefik }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: traefik, namespace: traefik }
spec:
  selector: { matchLabels: { app: traefik } }
  template:
    metadata: { labels: { app: traefik } }
    spec:
      containers:
        - name: traefik
          image: docker.io/library/traefik:v3.7.1
          args: ["--entrypoints.web.address=:8000", --providers.kubernetescrd, --global.checknewversion=false]
          readinessProbe: { tcpSocket: { port: 8000 }, periodSeconds: 2 }
