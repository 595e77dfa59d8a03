apiVersion: apps/v1
kind: Deployment
metadata:
  name: mintonce-operator
  namespace: mintonce
  labels: &labels
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: operator
spec:
  # While the operator is down, existing passwords keep working, and new passwords and revocations are not applied.
  # Concurrent instances are safe, which makes leader election unnecessary.
  replicas: 1
  selector:
    matchLabels: *labels
  template:
    metadata:
      labels: *labels
    spec:
      serviceAccountName: mintonce-operator
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: mintonce
          image: ghcr.io/mintonce/mintonce
          command: [node, dist/cli.js, operator]
          args:
            - --port=9090
          ports:
            - name: metrics
              containerPort: 9090
          startupProbe:
            httpGet: &livez
              path: /livez
              port: metrics
            periodSeconds: 1
            timeoutSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: *livez
            periodSeconds: 10
            timeoutSeconds: 3
            failureThreshold: 3
          # Ready while it can watch AccountSets and their Secrets. A database outage does not affect readiness.
          readinessProbe:
            httpGet:
              path: /readyz
              port: metrics
            periodSeconds: 2
            timeoutSeconds: 3
          resources:
            requests:
              cpu: 20m
              memory: 128Mi
            limits:
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
            readOnlyRootFilesystem: true
---
# Metrics are unauthenticated and include the name of every AccountSet. Only monitoring namespaces are allowed to reach
# them; specify yours in an overlay. Egress is unrestricted because a database can have any address and port.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: mintonce-operator
  namespace: mintonce
  labels: &labels
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: operator
spec:
  podSelector:
    matchLabels: *labels
  policyTypes: [Ingress]
  ingress:
    - from:
        - namespaceSelector:
            matchExpressions:
              - key: kubernetes.io/metadata.name
                operator: In
                values: [monitoring, cozy-monitoring]
      ports:
        - protocol: TCP
          port: metrics
