# Adds the permissions required for CredentialTemplates in Cozystack 1.8 and later.
# A component for deploy/standalone and knative/standalone.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: ClusterRole, name: "mintonce:accounts"}
    patch: |
      - op: add
        path: /rules/-
        value: {apiGroups: [""], resources: [secrets], verbs: [create]}
      # For an owner reference with blockOwnerDeletion.
      - op: add
        path: /rules/-
        value: {apiGroups: [cozystack.io], resources: [credentialtemplates/finalizers], verbs: [update]}
      - op: add
        path: /rules/-
        value: {apiGroups: [helm.toolkit.fluxcd.io], resources: [helmreleases], verbs: [get, list]}
