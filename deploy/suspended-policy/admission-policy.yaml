# Denies the deletion of a suspended release, even while the mint service is not running. Flux would skip the uninstall
# and leave the engine running with passwords that can no longer be changed.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mintonce-suspended
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: admission
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [helm.toolkit.fluxcd.io]
        apiVersions: ["*"]
        resources: [helmreleases]
        operations: [DELETE]
        scope: Namespaced
    # The same kinds as in deploy/platform/webhooks/webhooks.yaml.
    objectSelector:
      matchExpressions:
        - key: apps.cozystack.io/application.kind
          operator: In
          values: [Postgres, MariaDB, ClickHouse, Redis]
  validations:
    # Never blocks a deletion that has already started, or the deletion of a namespace.
    - expression: >-
        !oldObject.?spec.?suspend.orValue(false) ||
        has(oldObject.metadata.deletionTimestamp) ||
        has(namespaceObject.metadata.deletionTimestamp)
      reason: Forbidden
      message: resume the release first, because Flux does not uninstall a suspended release
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mintonce-suspended
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: admission
spec:
  policyName: mintonce-suspended
  validationActions: [Deny]
