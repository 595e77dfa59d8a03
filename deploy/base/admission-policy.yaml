# Whoever may create Secrets and read them can have a token of any ServiceAccount: the control plane fills in a Secret of
# type kubernetes.io/service-account-token. So the function may write Secrets of two kinds only, and touch no others.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mintonce-secrets
  labels:
    app.kubernetes.io/name: mintonce
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        resources: [secrets]
        operations: [CREATE, UPDATE, DELETE]
  matchConditions:
    - name: the-function-itself
      expression: request.userInfo.username == 'system:serviceaccount:mintonce:mintonce'
  # Two kinds of Opaque Secret that the function may update, but neither create nor delete.
  variables:
    - name: updatesOpaque
      expression: request.operation == 'UPDATE' && [oldObject, object].all(secret, secret.type == 'Opaque')
    # The owner opts in with the label. The function can neither add nor remove it.
    - name: updatesOpaqueAccount
      expression: >-
        variables.updatesOpaque && request.name.endsWith('.account') && [oldObject, object].all(secret,
        secret.metadata.?labels[?'credentials.cozystack.io/account'].orValue('') == 'true')
    # This Secret exists only with deploy/self-signed.
    - name: updatesOwnCa
      expression: variables.updatesOpaque && request.namespace == 'mintonce' && request.name == 'mintonce-ca'
  validations:
    # What is there already. Without it, a type that is right would pass for a change of somebody else's Secret.
    - expression: >-
        oldObject == null || variables.updatesOpaqueAccount || variables.updatesOwnCa
        || (oldObject.metadata.name.endsWith('.account') && oldObject.type == 'kubernetes.io/basic-auth')
        || (oldObject.metadata.name.endsWith('.tenant-ca') && oldObject.type == 'Opaque')
      messageExpression: >-
        'mintonce may change or delete only Secrets named *.account of type kubernetes.io/basic-auth and *.tenant-ca of '
        + 'type Opaque, and ' + oldObject.metadata.name + ' is of type ' + oldObject.type
        + '. It may also update an Opaque *.account that has the label credentials.cozystack.io/account=true'
    # What it is to become.
    - expression: >-
        object == null || variables.updatesOpaqueAccount || variables.updatesOwnCa
        || (object.metadata.name.endsWith('.account') && object.type == 'kubernetes.io/basic-auth')
        || (object.metadata.name.endsWith('.tenant-ca') && object.type == 'Opaque')
      messageExpression: >-
        'mintonce may write only Secrets named *.account of type kubernetes.io/basic-auth and *.tenant-ca of type '
        + 'Opaque, and ' + object.metadata.name + ' would be of type ' + object.type
    # Tenants read it: whatever goes wrong in the function, no key of a CA gets there under a name of its own.
    - expression: >-
        object == null || !object.metadata.name.endsWith('.tenant-ca') || !has(object.data)
        || object.data.all(key, key == 'ca.crt')
      messageExpression: >-
        'mintonce may write nothing but ca.crt into a Secret named *.tenant-ca, and ' + object.metadata.name
        + ' would hold more'
    # Nor as ca.crt itself. CEL decodes no base64 here: these are "PRIVATE KEY" in it, for each of the three places where
    # a text may begin. No certificates have any of them, wherever the lines break.
    - expression: >-
        object == null || !object.metadata.name.endsWith('.tenant-ca') || !has(object.data)
        || !('ca.crt' in object.data)
        || !['UFJJVkFURSBLRV', 'BSSVZBVEUgS0VZ', 'QUklWQVRFIEtFW'].exists(part, object.data['ca.crt'].contains(part))
      messageExpression: >-
        'mintonce may write certificates only into a Secret named *.tenant-ca, and ca.crt of ' + object.metadata.name
        + ' would hold a private key'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mintonce-secrets
  labels:
    app.kubernetes.io/name: mintonce
spec:
  policyName: mintonce-secrets
  validationActions: [Deny]
