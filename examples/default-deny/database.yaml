# Lets the AccountSet operator reach the database servers in a namespace with a default-deny policy. Without that
# policy, this one would lock out all other clients (docs/installation/production-checklist.md).
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: allow-mintonce-operator
  namespace: db
spec:
  podSelector: {}
  policyTypes: [Ingress]
  ingress:
    - from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: mintonce
          podSelector:
            matchLabels:
              app.kubernetes.io/name: mintonce
              app.kubernetes.io/component: operator
      ports:
        - { protocol: TCP, port: 5432 }
        - { protocol: TCP, port: 3306 }
