# Anyone who can create and read Secrets can get a token for any ServiceAccount, because the control plane populates
# Secrets of type kubernetes.io/service-account-token. This policy restricts the mint service to the Secrets that it
# manages.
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
    - name: mint-service-only
      expression: request.userInfo.username == 'system:serviceaccount:mintonce:mintonce'
  # The Opaque Secrets that the mint service can update, but cannot create or delete.
  variables:
    - name: updatesOpaque
      expression: request.operation == 'UPDATE' && [oldObject, object].all(secret, secret.type == 'Opaque')
    # The owner opts in by setting the label. The mint service cannot add or remove it.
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
    # This Secret exists only where the pods issue their own certificates.
    - name: updatesOwnCa
      expression: variables.updatesOpaque && request.namespace == 'mintonce' && request.name == 'mintonce-ca'
  validations:
    # The existing Secret must be managed by the mint service.
    - expression: >-
        oldObject == null || variables.updatesOpaqueAccount || variables.revokesOpaqueAccount || variables.updatesOwnCa
        || (oldObject.metadata.name.endsWith('.account') && oldObject.type == 'kubernetes.io/basic-auth')
        || (oldObject.metadata.name.endsWith('.tenant-ca') && oldObject.type == 'Opaque')
      messageExpression: >-
        'mintonce may change or delete only Secrets named *.account of type kubernetes.io/basic-auth and *.tenant-ca of '
        + 'type Opaque, and ' + oldObject.metadata.name + ' is of type ' + oldObject.type
        + '. It may also update an Opaque *.account that has the label credentials.cozystack.io/account=true'
    # The same applies to the Secret being written.
    - expression: >-
        object == null || variables.updatesOpaqueAccount || variables.revokesOpaqueAccount || variables.updatesOwnCa
        || (object.metadata.name.endsWith('.account') && object.type == 'kubernetes.io/basic-auth')
        || (object.metadata.name.endsWith('.tenant-ca') && object.type == 'Opaque')
      messageExpression: >-
        'mintonce may write only Secrets named *.account of type kubernetes.io/basic-auth and *.tenant-ca of type '
        + 'Opaque, and ' + object.metadata.name + ' would be of type ' + object.type
    # Tenants can read this Secret. It must never contain the private key of a CA, even as the result of a bug.
    - expression: >-
        object == null || !object.metadata.name.endsWith('.tenant-ca') || !has(object.data)
        || object.data.all(key, key == 'ca.crt')
      messageExpression: >-
        'mintonce may write nothing but ca.crt into a Secret named *.tenant-ca, and ' + object.metadata.name
        + ' would hold more'
    # ca.crt must not contain a private key either. CEL cannot decode base64 here, so the rule matches the three
    # possible encodings of "PRIVATE KEY". None of them occurs in a certificate.
    - expression: >-
        object == null || !object.metadata.name.endsWith('.tenant-ca') || !has(object.data)
        || !('ca.crt' in object.data)
        || !['UFJJVkFURSBLRV', 'BSSVZBVEUgS0VZ', 'QUklWQVRFIEtFW'].exists(part, object.data['ca.crt'].contains(part))
      messageExpression: >-
        'mintonce may write certificates only into a Secret named *.tenant-ca, and ca.crt of ' + object.metadata.name
        + ' would hold a private key'
    # The mint service can read HelmReleases and create their Secrets only on a platform. Elsewhere, its create
    # permission comes from deploy/operator/people.yaml, and kubectl and Helm apply that permission before the
    # accompanying policy.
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
