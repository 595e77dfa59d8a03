# Restricts the operator to its own Secrets and prevents it from setting a password, which RBAC cannot do.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mintonce-operator-secrets
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: operator
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        resources: [secrets]
        operations: [CREATE, UPDATE, DELETE]
  matchConditions:
    - name: the-operator-itself
      expression: request.userInfo.username == 'system:serviceaccount:mintonce:mintonce-operator'
  variables:
    # A create has no old Secret, and a delete has no new one.
    - name: secrets
      expression: "[dyn(oldObject), dyn(object)].filter(secret, secret != null)"
    - name: sets
      expression: >-
        variables.secrets.map(secret,
        secret.metadata.?labels[?'delivery.credentials.cozystack.io/account-set'].orValue(''))
    - name: oldData
      expression: "oldObject == null ? {} : oldObject.?data.orValue({})"
    - name: newData
      expression: "object == null ? variables.oldData : object.?data.orValue({})"
    - name: oldAnnotations
      expression: "oldObject == null ? {} : oldObject.metadata.?annotations.orValue({})"
    - name: newAnnotations
      expression: "object == null ? variables.oldAnnotations : object.metadata.?annotations.orValue({})"
    # A team Secret specifies the password format for its members instead of a format of its own.
    - name: formats
      expression: >-
        ['format', 'team-format'].map(name, 'credentials.cozystack.io/' + name)
        .filter(name, name in variables.newAnnotations).map(name, variables.newAnnotations[name])
  validations:
    - expression: variables.sets.all(set, set != '' && set == variables.sets[0])
      message: >-
        the operator may write or delete only Secrets with the label delivery.credentials.cozystack.io/account-set,
        and may not add or change it
    # The control plane would fill in a Secret of type kubernetes.io/service-account-token.
    - expression: >-
        variables.secrets.all(secret, secret.metadata.name.endsWith('.account')
        && secret.type in ['Opaque', 'kubernetes.io/basic-auth'])
      message: the operator may write or delete only Secrets named *.account, of type Opaque or kubernetes.io/basic-auth
    - expression: >-
        [variables.oldData, variables.newData].all(data, data.all(key,
        key == 'username' || variables.oldData[?key] == variables.newData[?key]))
      message: the operator may write only the key username, and must leave every other key as it is
    # With the plaintext format, minting would store the password itself, where the operator could read it.
    - expression: >-
        object == null || (variables.formats.size() > 0
        && variables.formats.all(format, format in ['scram-sha-256', 'caching_sha2_password', 'mysql-native']))
      message: the operator may declare only the formats scram-sha-256, caching_sha2_password and mysql-native
    # The Secret of a team member is created only when that member mints a password.
    - expression: >-
        object == null || [variables.oldAnnotations, variables.newAnnotations]
        .all(annotations, !('credentials.cozystack.io/person' in annotations))
      message: the operator may delete a Secret with the annotation credentials.cozystack.io/person, but may not write one
    # The first three control what is written when a password is minted. The last two are the mint and revocation
    # history.
    - expression: >-
        ['key', 'template', 'htpasswd-key', 'origin', 'history'].map(name, 'credentials.cozystack.io/' + name)
        .all(name, variables.oldAnnotations[?name] == variables.newAnnotations[?name])
      message: >-
        the operator may not set, change or remove the annotations credentials.cozystack.io/key, template,
        htpasswd-key, origin and history
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mintonce-operator-secrets
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: operator
spec:
  policyName: mintonce-operator-secrets
  validationActions: [Deny]
---
# The author of an AccountSet chooses a Secret and the host to which the operator sends its password. Without this
# policy, anyone with permission to write AccountSets could read every Secret in the namespace.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mintonce-operator-authors
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: operator
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [delivery.credentials.cozystack.io]
        apiVersions: ["*"]
        resources: [accountsets]
        operations: [CREATE, UPDATE]
  variables:
    - name: before
      expression: "oldObject == null ? dyn({}) : dyn(oldObject.spec.server)"
    - name: after
      expression: dyn(object.spec.server)
    # Except for these two, every field of spec.server affects what the operator sends, where it sends it, how securely,
    # or (owners and additionalDatabases) which objects an access level covers. List order matters, because `owner` acts
    # as the first owner.
    - name: keepsConnection
      expression: >-
        [variables.before, variables.after].all(server, server.all(field, field in ['database', 'clientHost']
        || (field in variables.before && field in variables.after && variables.before[field] == variables.after[field])))
    # With these fields, the operator uses the privileges of its admin user on any database that the AccountSet
    # specifies.
    - name: opensDatabase
      expression: >-
        [dyn(oldObject), dyn(object)].map(set, set != null && (set.spec.server.?createDatabase.orValue(false)
        || set.spec.?accounts.orValue([]).exists(account, has(account.access))
        || set.spec.?teams.orValue([]).exists(team, has(team.access))))
    # Adding the first such field also counts as a change. Otherwise, an author could change the database first and add
    # the field afterward.
    - name: keepsDatabase
      expression: >-
        !variables.opensDatabase[1] || (variables.opensDatabase[0]
        && variables.before.?database.orValue('') == variables.after.?database.orValue(''))
  validations:
    - expression: >-
        variables.keepsConnection || authorizer.group('').resource('secrets').namespace(request.namespace)
        .name(object.spec.server.adminSecret).check('get').allowed()
      messageExpression: >-
        'to set or change spec.server, you need permission to get the Secret ' + object.spec.server.adminSecret
        + ' that spec.server.adminSecret names'
      reason: Forbidden
    - expression: >-
        variables.keepsConnection || !object.spec.server.?tls.?caSecret.hasValue()
        || authorizer.group('').resource('secrets').namespace(request.namespace)
        .name(object.spec.server.tls.caSecret).check('get').allowed()
      messageExpression: >-
        'to set or change spec.server, you need permission to get the Secret ' + object.spec.server.tls.caSecret
        + ' that spec.server.tls.caSecret names'
      reason: Forbidden
    - expression: >-
        variables.keepsConnection || !variables.after.?clientTLS.?caSecret.hasValue()
        || authorizer.group('').resource('secrets').namespace(request.namespace)
        .name(variables.after.clientTLS.caSecret).check('get').allowed()
      messageExpression: >-
        'to set or change spec.server, you need permission to get the Secret ' + string(variables.after.clientTLS.caSecret)
        + ' that spec.server.clientTLS.caSecret names'
      reason: Forbidden
    - expression: >-
        variables.keepsDatabase || authorizer.group('').resource('secrets').namespace(request.namespace)
        .name(object.spec.server.adminSecret).check('get').allowed()
      messageExpression: >-
        'to add the first account or team with access, or to change spec.server.database with access or createDatabase, '
        + 'you need permission to get the Secret ' + object.spec.server.adminSecret + ' that spec.server.adminSecret names'
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mintonce-operator-authors
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: operator
spec:
  policyName: mintonce-operator-authors
  validationActions: [Deny]
