# For a control plane that can reach pods only on ports 443 and 10250, such as private GKE.
# A component for deploy/standalone and deploy/apiserver. Do not combine it with deploy/host-network, because the
# kubelet uses port 10250 on the node.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: Deployment, name: mintonce-apiserver}
    patch: |
      - {op: test, path: /spec/template/spec/containers/0/ports/0/name, value: https}
      - {op: replace, path: /spec/template/spec/containers/0/ports/0/containerPort, value: 10250}
  - target: {kind: Deployment, name: mintonce-apiserver}
    patch: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: any}
      spec: {template: {spec: {containers: [{name: mintonce, env: [{name: PORT, value: "10250"}]}]}}}
  # The webhooks use the other open port. The sysctl lets any user bind to it and is allowed by the "restricted"
  # profile.
  - target: &webhooks {kind: Deployment, annotationSelector: credentials.cozystack.io/serves-webhooks}
    patch: |
      - {op: test, path: /spec/template/spec/containers/0/ports/1/name, value: admission}
      - {op: replace, path: /spec/template/spec/containers/0/ports/1/containerPort, value: 443}
  - target: *webhooks
    patch: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: any}
      spec:
        template:
          spec:
            securityContext: {sysctls: [{name: net.ipv4.ip_unprivileged_port_start, value: "443"}]}
            containers: [{name: mintonce, env: [{name: MINTONCE_ADMISSION_PORT, value: "443"}]}]
