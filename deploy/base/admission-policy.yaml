# Anyone who can create and read Secrets can get a token for any ServiceAccount, because the control plane fills in
# Secrets of type kubernetes.io/service-account-token. This policy limits the function to the Secrets that it manages.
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
  # The Opaque Secrets that the function may update, but neither create nor delete.
  variables:
    - name: updatesOpaque
      expression: request.operation == 'UPDATE' && [oldObject, object].all(secret, secret.type == 'Opaque')
    # The owner opts in with the label. The function can neither add nor remove it.
    - name: updatesOpaqueAccount
      expression: >-
        variables.updatesOpaque && request.name.endsWith('.account') && [oldObject, object].all(secret,
        secret.metadata.?labels[?'credentials.cozystack.io/account'].orValue('') == 'true')
    # A minted password can still be revoked after the label is removed.
    - name: revokesOpaqueAccount
      expression: >-
        variables.updatesOpaque && request.name.endsWith('.account')
        && oldObject.metadata.?labels == object.metadata.?labels
        && [oldObject, object].map(secret,
        secret.metadata.?annotations[?'credentials.cozystack.io/origin'].orValue('')) == ['Minted', 'Revoked']
    # This Secret exists only with deploy/self-signed.
    - name: updatesOwnCa
      expression: variables.updatesOpaque && request.namespace == 'mintonce' && request.name == 'mintonce-ca'
  validations:
    # The existing Secret must be one that the function manages.
    - expression: >-
        oldObject == null || variables.updatesOpaqueAccount || variables.revokesOpaqueAccount || variables.updatesOwnCa
        || (oldObject.metadata.name.endsWith('.account') && oldObject.type == 'kubernetes.io/basic-auth')
        || (oldObject.metadata.name.endsWith('.tenant-ca') && oldObject.type == 'Opaque')
      messageExpression: >-
        'mintonce may change or delete only Secrets named *.account of type kubernetes.io/basic-auth and *.tenant-ca of '
        + 'type Opaque, and ' + oldObject.metadata.name + ' is of type ' + oldObject.type
        + '. It may also update an Opaque *.account that has the label credentials.cozystack.io/account=true'
    # So must the Secret that is written.
    - expression: >-
        object == null || variables.updatesOpaqueAccount || variables.revokesOpaqueAccount || variables.updatesOwnCa
        || (object.metadata.name.endsWith('.account') && object.type == 'kubernetes.io/basic-auth')
        || (object.metadata.name.endsWith('.tenant-ca') && object.type == 'Opaque')
      messageExpression: >-
        'mintonce may write only Secrets named *.account of type kubernetes.io/basic-auth and *.tenant-ca of type '
        + 'Opaque, and ' + object.metadata.name + ' would be of type ' + object.type
    # Tenants read this Secret, so even a bug must not add a CA's private key to it.
    - expression: >-
        object == null || !object.metadata.name.endsWith('.tenant-ca') || !has(object.data)
        || object.data.all(key, key == 'ca.crt')
      messageExpression: >-
        'mintonce may write nothing but ca.crt into a Secret named *.tenant-ca, and ' + object.metadata.name
        + ' would hold more'
    # Nor may ca.crt hold a private key. CEL cannot decode base64 here, so these are the three possible encodings of
    # "PRIVATE KEY". None of them occurs in a certificate.
    - expression: >-
        object == null || !object.metadata.name.endsWith('.tenant-ca') || !has(object.data)
        || !('ca.crt' in object.data)
        || !['UFJJVkFURSBLRV', 'BSSVZBVEUgS0VZ', 'QUklWQVRFIEtFW'].exists(part, object.data['ca.crt'].contains(part))
      messageExpression: >-
        'mintonce may write certificates only into a Secret named *.tenant-ca, and ca.crt of ' + object.metadata.name
        + ' would hold a private key'
    # Only on a platform may the function read HelmReleases, and create their Secrets. Elsewhere its right to create comes
    # from deploy/operator/people.yaml, and kubectl and Helm apply that right before the policy beside it.
    - expression: >-
        request.operation != 'CREATE' || (object.metadata.name.matches('^.+[.].+[.].+-[0-9a-f]{8}[.]account$')
        && object.metadata.?labels[?'credentials.cozystack.io/team'].hasValue())
        || authorizer.group('helm.toolkit.fluxcd.io').resource('helmreleases').namespace(request.namespace)
        .check('get').allowed()
      message: mintonce may create only the Secrets of a team's people, unless it may get HelmReleases, as on a platform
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
