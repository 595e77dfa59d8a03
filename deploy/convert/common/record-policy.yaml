# RBAC cannot restrict `create` by name. This policy limits the hook and the job to the ConfigMaps of the conversion
# record.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mintonce-convert-record
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: convert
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
        resources: [configmaps]
        operations: [CREATE, UPDATE, DELETE]
  matchConditions:
    - name: a-conversion
      expression: >-
        request.userInfo.username in [
        'system:serviceaccount:mintonce:mintonce-convert-hook',
        'system:serviceaccount:mintonce:mintonce-convert-job']
  validations:
    - expression: object != null && object.metadata.name.matches('^credential-conversion(-[0-9]+)?$')
      message: a conversion may write only the ConfigMaps of its record, credential-conversion and credential-conversion-N
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mintonce-convert-record
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: convert
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: "-10"
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  policyName: mintonce-convert-record
  validationActions: [Deny]
