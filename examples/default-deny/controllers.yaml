# Allows the egress of the AccountSet operator and the Login controller in a namespace with a default-deny policy
# (docs/installation/production-checklist.md).
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: mintonce-controllers-egress
  namespace: mintonce
spec:
  podSelector:
    matchExpressions:
      - { key: app.kubernetes.io/component, operator: In, values: [operator, logins] }
  policyTypes: [Egress]
  egress:
    # The Kubernetes API. Policies see the port behind the Service "kubernetes".
    - ports:
        - { protocol: TCP, port: 443 }
        - { protocol: TCP, port: 6443 }
    # DNS.
    - ports:
        - { protocol: UDP, port: 53 }
        - { protocol: TCP, port: 53 }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: mintonce-operator-databases
  namespace: mintonce
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: mintonce
      app.kubernetes.io/component: operator
  policyTypes: [Egress]
  egress:
    # Add `to` with the namespaces or the addresses of your servers.
    - ports:
        - { protocol: TCP, port: 5432 }
        - { protocol: TCP, port: 3306 }
