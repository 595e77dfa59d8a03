# For a control plane that cannot reach the pod network, such as EKS with an overlay network.
# A component for deploy/standalone and deploy/apiserver. Each replica needs a separate node.
# It disables metrics; do not combine it with deploy/monitoring.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: Deployment, name: mintonce-apiserver}
    patch: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: any}
      spec:
        # An old pod must free the node's ports before a new one can start there.
        strategy: {rollingUpdate: {maxSurge: 0, maxUnavailable: 1}}
        template:
          spec:
            hostNetwork: true
            dnsPolicy: ClusterFirstWithHostNet
            containers:
              # Metrics are unauthenticated, and no NetworkPolicy protects a port of the node.
              - name: mintonce
                ports: [{containerPort: 9090, $patch: delete}]
                env: [{name: MINTONCE_METRICS_PORT, $patch: delete}]
  # The baseline and restricted profiles do not allow host networking.
  - target: {kind: Namespace, name: mintonce}
    patch: |
      - {op: add, path: /metadata/labels/pod-security.kubernetes.io~1enforce, value: privileged}
      - {op: add, path: /metadata/labels/pod-security.kubernetes.io~1warn, value: privileged}
