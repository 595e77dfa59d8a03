# Restricts traffic to and from the pods. Requires a network plugin that enforces NetworkPolicies.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: mintonce-apiserver
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: apiserver
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: mintonce
      app.kubernetes.io/component: apiserver
  policyTypes: [Ingress, Egress]
  ingress:
    # Open to all sources, because no selector matches kube-apiserver and its addresses vary between clusters. Every
    # caller must present a bearer token or a client certificate from the front-proxy CA.
    - ports:
        - protocol: TCP
          port: https
    # Metrics are unauthenticated. Only monitoring namespaces are allowed to reach them; specify yours in an overlay.
    - from:
        - namespaceSelector:
            matchExpressions:
              - key: kubernetes.io/metadata.name
                operator: In
                values: [monitoring, cozy-monitoring]
      ports:
        - protocol: TCP
          port: metrics
  egress:
    # The Kubernetes API and OIDC issuers. Policies see the port behind the Service: 8443 on minikube, 16443 on
    # MicroK8s. Port 80 stays closed, because cloud metadata services listen there.
    - ports:
        - protocol: TCP
          port: 443
        - protocol: TCP
          port: 6443
        - protocol: TCP
          port: 8443
        - protocol: TCP
          port: 16443
    # The cluster's DNS, and the usual address of NodeLocal DNSCache.
    - to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: kube-system
        - ipBlock:
            cidr: 169.254.20.10/32
      ports:
        - protocol: UDP
          port: 53
        - protocol: TCP
          port: 53
    # OpenShift's DNS.
    - to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: openshift-dns
      ports:
        - protocol: UDP
          port: 5353
        - protocol: TCP
          port: 5353
