# The mint service creates the Secret of a team member when that member first mints a password. This file contains the
# permission to do so and the policy that restricts it. Until the policy takes effect, the last rule in
# deploy/base/common/admission-policy.yaml applies instead.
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
    - name: mint-service-only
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
    # Team Secrets and member Secrets have both labels.
    - name: concernsTeam
      expression: >-
        [variables.oldLabels, variables.newLabels].exists(labels,
        'delivery.credentials.cozystack.io/account-set' in labels && 'credentials.cozystack.io/team' in labels)
    - name: namePrefix
      expression: >-
        variables.newLabels[?'delivery.credentials.cozystack.io/account-set'].orValue('') + '.'
        + variables.newLabels[?'credentials.cozystack.io/team'].orValue('') + '.'
    # SET.TEAM.PERSON-DIGEST.account has one more segment than the Secret name of a team or a listed account.
    - name: isPerson
      expression: >-
        object.type == 'kubernetes.io/basic-auth'
        && variables.newAnnotations[?'credentials.cozystack.io/person'].orValue('') != ''
        && object.metadata.name.startsWith(variables.namePrefix)
        && object.metadata.name.substring(variables.namePrefix.size()).matches('^[-a-z0-9]+-[0-9a-f]{8}[.]account$')
    # The labels and annotations that are written when minting or revoking, and those that are written only the first
    # time.
    - name: writable
      expression: >-
        (['expires', 'origin', 'history', 'format', 'max-ttl', 'require-reason', 'address', 'tls-mode', 'tls-ca']
        + (variables.creates ? ['account', 'team', 'person', 'slot-holder'] : [])).map(name, 'credentials.cozystack.io/' + name)
        + (variables.creates ? ['delivery.credentials.cozystack.io/account-set'] : [])
  validations:
    # The mint service can read HelmReleases only on a platform, where it has a separate permission to create their
    # Secrets.
    - expression: >-
        !variables.creates || variables.concernsTeam || authorizer.group('helm.toolkit.fluxcd.io')
        .resource('helmreleases').namespace(request.namespace).check('get').allowed()
      message: mintonce may create only the Secrets of a team's people
    - expression: "!variables.concernsTeam || variables.isPerson"
      message: >-
        mintonce may not write a team's Secret. A person's Secret must be named SET.TEAM.PERSON-DIGEST.account, be of
        type kubernetes.io/basic-auth, and have the annotation credentials.cozystack.io/person
    # The operator may serve more namespaces than the mint service does.
    - expression: >-
        !variables.creates || !variables.concernsTeam
        || authorizer.group('').resource('secrets').namespace(request.namespace).check('update').allowed()
      message: mintonce may create a person's Secret only in a namespace that it serves
    # Third-party labels and annotations are allowed, because a mutating webhook may add them to every Secret.
    - expression: >-
        !variables.concernsTeam
        || [[variables.oldLabels, variables.newLabels], [variables.oldAnnotations, variables.newAnnotations]].all(pair,
        pair.all(entries, entries.all(key,
        !key.contains('credentials.cozystack.io/') || key in variables.writable || pair[0][?key] == pair[1][?key])))
      message: >-
        in a person's Secret, mintonce may write only the record, the expiry time and the copies of the team's settings.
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
# The permissions that the mint service needs in each namespace that has teams.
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
