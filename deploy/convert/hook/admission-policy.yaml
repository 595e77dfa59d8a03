# The hook can only set the initial value of an account. It is limited to namespaces named tenant-*. If your namespaces
# have other names, change the pattern here.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mintonce-convert-hook-secrets
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: convert-hook
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: "-10"
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        resources: [secrets]
        operations: [CREATE, UPDATE, DELETE]
  matchConditions:
    - name: the-hook-itself
      expression: request.userInfo.username == 'system:serviceaccount:mintonce:mintonce-convert-hook'
  variables:
    - name: originBefore
      expression: >-
        oldObject == null ? '' : oldObject.metadata.?annotations['credentials.cozystack.io/origin'].orValue('')
    - name: origin
      expression: >-
        object == null ? '' : object.metadata.?annotations['credentials.cozystack.io/origin'].orValue('')
  validations:
    - expression: object != null
      message: the hook of a conversion may not delete Secrets
    - expression: >-
        object == null
        || (request.namespace.startsWith('tenant-') && object.metadata.name.endsWith('.account')
        && object.type == 'kubernetes.io/basic-auth' && variables.origin == 'Migrated')
      messageExpression: >-
        'the hook of a conversion may write only Secrets named *.account of type kubernetes.io/basic-auth and origin '
        + 'Migrated in namespaces of tenants, and ' + object.metadata.name + ' would be of type ' + object.type
        + ' in namespace ' + request.namespace
    # The hook may overwrite seeds and its own values, but never a minted or revoked one.
    - expression: >-
        oldObject == null
        || (oldObject.type == 'kubernetes.io/basic-auth' && variables.originBefore in ['NotIssued', 'Migrated'])
      messageExpression: >-
        'the hook of a conversion may replace only seeds and what it wrote itself, and ' + oldObject.metadata.name
        + ' is neither'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mintonce-convert-hook-secrets
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: convert-hook
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: "-10"
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  policyName: mintonce-convert-hook-secrets
  validationActions: [Deny]
