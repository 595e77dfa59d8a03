# Restricts the writes and commands of the job where RBAC cannot. The job is limited to applications in namespaces named
# tenant-*. If your namespaces have other names, change each of these policies.
#
# Secrets: the job can write account Secrets that the hook skipped, change or remove keys in the legacy Secret, and
# store rotation state in this namespace. If the `legacy.secretName` of a kind is not *-credentials, <release>-auth
# (Redis) or <release>-user-* (MongoDB), add that name to `isFromBefore`.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mintonce-convert-job-secrets
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: convert-job
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        resources: [secrets]
        operations: [CREATE, UPDATE, DELETE]
  matchConditions:
    - name: the-job-itself
      expression: request.userInfo.username == 'system:serviceaccount:mintonce:mintonce-convert-job'
  variables:
    - name: it
      expression: 'object == null ? oldObject : object'
    - name: isAccount
      expression: >-
        request.namespace.startsWith('tenant-') && variables.it.metadata.name.endsWith('.account')
        && variables.it.type == 'kubernetes.io/basic-auth'
    - name: isRotation
      expression: >-
        request.namespace == 'mintonce' && variables.it.type == 'Opaque'
        && variables.it.metadata.name.startsWith('credential-rotation-')
    - name: isFromBefore
      expression: >-
        request.namespace.startsWith('tenant-') && variables.it.type == 'Opaque'
        && (variables.it.metadata.name.endsWith('-credentials')
        || (variables.it.metadata.name.startsWith('redis-') && variables.it.metadata.name.endsWith('-auth'))
        || (variables.it.metadata.name.matches('^mongodb-.+-user-.+$')
        && oldObject != null && 'password' in oldObject.?data.orValue({})))
    - name: originBefore
      expression: >-
        oldObject == null ? '' : oldObject.metadata.?annotations['credentials.cozystack.io/origin'].orValue('')
    - name: origin
      expression: >-
        object == null ? '' : object.metadata.?annotations['credentials.cozystack.io/origin'].orValue('')
  validations:
    - expression: >-
        (request.operation == 'CREATE' && (variables.isAccount || variables.isRotation))
        || (request.operation == 'UPDATE' && (variables.isAccount || variables.isFromBefore))
        || (request.operation == 'DELETE' && (variables.isRotation || variables.isFromBefore))
      messageExpression: >-
        'the job of a conversion may not ' + request.operation + ' Secret ' + variables.it.metadata.name + ' of type '
        + variables.it.type + ' in namespace ' + request.namespace
    # The same as for the hook.
    - expression: >-
        request.operation == 'DELETE' || !variables.isAccount || (variables.origin == 'Migrated'
        && (oldObject == null || variables.originBefore in ['NotIssued', 'Migrated']))
      message: the job of a conversion may write only account Secrets that are seeds or that a conversion wrote itself
    - expression: >-
        request.operation != 'UPDATE' || !variables.isFromBefore
        || object.?data.orValue({}).all(key, key in oldObject.?data.orValue({}))
      message: the job of a conversion may not add a key to a Secret
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mintonce-convert-job-secrets
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: convert-job
spec:
  policyName: mintonce-convert-job-secrets
  validationActions: [Deny]
---
# HelmReleases: the job may suspend and resume them, request an upgrade, and remove users' passwords from the values. Any
# other change could run arbitrary code. If a kind's users are not at `users`, add that path here.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mintonce-convert-job-helmreleases
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: convert-job
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [helm.toolkit.fluxcd.io]
        apiVersions: ["*"]
        resources: [helmreleases, helmreleases/status]
        operations: [CREATE, UPDATE, DELETE]
  matchConditions:
    - name: the-job-itself
      expression: request.userInfo.username == 'system:serviceaccount:mintonce:mintonce-convert-job'
    - name: an-update
      expression: object != null && oldObject != null
  variables:
    - name: ours
      expression: >-
        ['credentials.cozystack.io/suspended-for-rotation', 'reconcile.fluxcd.io/requestedAt',
        'reconcile.fluxcd.io/forceAt']
    - name: annotationsBefore
      expression: dyn(oldObject.metadata.?annotations.orValue({}))
    - name: annotations
      expression: dyn(object.metadata.?annotations.orValue({}))
    - name: specBefore
      expression: dyn(oldObject.spec)
    - name: spec
      expression: dyn(object.spec)
    - name: valuesBefore
      expression: dyn(oldObject.spec.?values.orValue({}))
    - name: values
      expression: dyn(object.spec.?values.orValue({}))
    - name: usersBefore
      expression: variables.valuesBefore.?users.orValue({})
    - name: users
      expression: variables.values.?users.orValue({})
  validations:
    - expression: request.namespace.startsWith('tenant-')
      message: the job of a conversion may change HelmReleases only in namespaces of tenants
    - expression: >-
        ['labels', 'finalizers', 'ownerReferences', 'deletionTimestamp'].all(field,
        dyn(object.metadata)[?field] == dyn(oldObject.metadata)[?field])
      message: the job of a conversion may not change the labels, finalizers or owners of a HelmRelease
    - expression: >-
        variables.annotationsBefore.all(name, name in variables.ours
        || variables.annotations[?name] == variables.annotationsBefore[?name])
        && variables.annotations.all(name, name in variables.ours || name in variables.annotationsBefore)
      message: the job of a conversion may change only its own annotations of a HelmRelease, and those that ask for an upgrade
    - expression: >-
        variables.specBefore.all(field, field in ['suspend', 'values']
        || variables.spec[?field] == variables.specBefore[?field])
        && variables.spec.all(field, field in ['suspend', 'values'] || field in variables.specBefore)
      message: the job of a conversion may change only suspend and the passwords in the values of a HelmRelease
    - expression: >-
        variables.values == variables.valuesBefore
        || (variables.valuesBefore.all(name, name == 'users'
        || variables.values[?name] == variables.valuesBefore[?name])
        && variables.values.all(name, name in variables.valuesBefore)
        && type(variables.usersBefore) == map && type(variables.users) == map
        && variables.users.all(user, user in variables.usersBefore)
        && variables.usersBefore.all(user, user in variables.users
        && (variables.users[user] == variables.usersBefore[user]
        || (type(variables.users[user]) == map && type(variables.usersBefore[user]) == map
        && variables.users[user].all(field, field != 'password' && field in variables.usersBefore[user])
        && variables.usersBefore[user].all(field, field == 'password'
        || variables.users[user][?field] == variables.usersBefore[user][?field])))))
      message: the job of a conversion may change the values of a HelmRelease only by removing users.*.password
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mintonce-convert-job-helmreleases
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: convert-job
spec:
  policyName: mintonce-convert-job-helmreleases
  validationActions: [Deny]
---
# Commands: only the MariaDB client, in a MariaDB container and without a terminal. It reads a password and SQL from its
# input.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mintonce-convert-job-exec
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: convert-job
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        resources: [pods/exec]
        operations: [CONNECT]
  matchConditions:
    - name: the-job-itself
      expression: request.userInfo.username == 'system:serviceaccount:mintonce:mintonce-convert-job'
  validations:
    - expression: >-
        object.?container.orValue('') == 'mariadb' && !object.?tty.orValue(false)
        && request.namespace.startsWith('tenant-')
      message: the job of a conversion may run commands only in containers named mariadb, in namespaces of tenants
    - expression: |-
        object.?command.orValue([]) == ['sh', '-c', r"""IFS= read -r given || exit 64
        exec 4<&0
        printf '[client]\npassword=%s\n' "$given" | {
          exec 3<&0 0<&4 4<&-
          exec mariadb --defaults-extra-file=/dev/fd/3 --user=root --connect-timeout=10 --batch --skip-column-names
        }"""]
      message: the job of a conversion may run only its own MariaDB client command
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mintonce-convert-job-exec
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: convert-job
spec:
  policyName: mintonce-convert-job-exec
  validationActions: [Deny]
