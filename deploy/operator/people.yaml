# A team member's first mint creates that person's Secret. This file gives the function that right, and the policy that
# limits it. Until this policy is in force, the last rule of deploy/base/admission-policy.yaml stands in for it.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mintonce-people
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
        operations: [CREATE, UPDATE]
  matchConditions:
    - name: the-function-itself
      expression: request.userInfo.username == 'system:serviceaccount:mintonce:mintonce'
  variables:
    - name: creates
      expression: request.operation == 'CREATE'
    - name: oldLabels
      expression: "variables.creates ? {} : oldObject.metadata.?labels.orValue({})"
    - name: newLabels
      expression: object.metadata.?labels.orValue({})
    - name: oldAnnotations
      expression: "variables.creates ? {} : oldObject.metadata.?annotations.orValue({})"
    - name: newAnnotations
      expression: object.metadata.?annotations.orValue({})
    - name: oldData
      expression: "variables.creates ? {} : oldObject.?data.orValue({})"
    - name: newData
      expression: object.?data.orValue({})
    # A team's Secret and its people's Secrets have both labels.
    - name: concernsTeam
      expression: >-
        [variables.oldLabels, variables.newLabels].exists(labels,
        'delivery.credentials.cozystack.io/account-set' in labels && 'credentials.cozystack.io/team' in labels)
    - name: namePrefix
      expression: >-
        variables.newLabels[?'delivery.credentials.cozystack.io/account-set'].orValue('') + '.'
        + variables.newLabels[?'credentials.cozystack.io/team'].orValue('') + '.'
    # SET.TEAM.PERSON-DIGEST.account has one part more than the Secret of a team or of a listed account.
    - name: isPerson
      expression: >-
        object.type == 'kubernetes.io/basic-auth'
        && variables.newAnnotations[?'credentials.cozystack.io/person'].orValue('') != ''
        && object.metadata.name.startsWith(variables.namePrefix)
        && object.metadata.name.substring(variables.namePrefix.size()).matches('^[-a-z0-9]+-[0-9a-f]{8}[.]account$')
    # The labels and annotations that a mint or a revoke writes, and those that only the first mint writes.
    - name: writable
      expression: >-
        (['expires', 'origin', 'history', 'format', 'max-ttl', 'require-reason', 'address', 'tls-mode', 'tls-ca']
        + (variables.creates ? ['account', 'team', 'person'] : [])).map(name, 'credentials.cozystack.io/' + name)
        + (variables.creates ? ['delivery.credentials.cozystack.io/account-set'] : [])
  validations:
    # Only on a platform may the function read HelmReleases. It creates their Secrets with a right of its own.
    - expression: >-
        !variables.creates || variables.concernsTeam || authorizer.group('helm.toolkit.fluxcd.io')
        .resource('helmreleases').namespace(request.namespace).check('get').allowed()
      message: mintonce may create only the Secrets of a team's people
    - expression: "!variables.concernsTeam || variables.isPerson"
      message: >-
        mintonce may not write a team's Secret. A person's Secret must be named SET.TEAM.PERSON-DIGEST.account, be of
        type kubernetes.io/basic-auth, and have the annotation credentials.cozystack.io/person
    # The operator may serve more namespaces than the function does.
    - expression: >-
        !variables.creates || !variables.concernsTeam
        || authorizer.group('').resource('secrets').namespace(request.namespace).check('update').allowed()
      message: mintonce may create a person's Secret only in a namespace that it serves
    # Other programs' labels and annotations pass, because a mutating webhook may add them to every Secret.
    - expression: >-
        !variables.concernsTeam
        || [[variables.oldLabels, variables.newLabels], [variables.oldAnnotations, variables.newAnnotations]].all(pair,
        pair.all(entries, entries.all(key,
        !key.contains('credentials.cozystack.io/') || key in variables.writable || pair[0][?key] == pair[1][?key])))
      message: >-
        in a person's Secret, mintonce may write only the record, the deadline and the copies of the team's settings.
        It may not change whose Secret it is
    - expression: >-
        !variables.concernsTeam || [variables.oldData, variables.newData].all(data, data.all(key,
        key == 'password' || (key == 'username' && variables.creates) || variables.oldData[?key] == variables.newData[?key]))
      message: in a person's Secret, mintonce may write only the key password, and at first the key username
    - expression: >-
        !variables.concernsTeam || variables.newAnnotations[?'credentials.cozystack.io/format'].orValue('')
        in ['scram-sha-256', 'caching_sha2_password', 'mysql-native']
      message: a person's Secret must have the format scram-sha-256, caching_sha2_password or mysql-native
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mintonce-people
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: operator
spec:
  policyName: mintonce-people
  validationActions: [Deny]
---
# What the function needs in each namespace that has teams.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mintonce:people
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: operator
rules:
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: mintonce:people
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mintonce:people
subjects:
  - kind: ServiceAccount
    name: mintonce
    namespace: mintonce
