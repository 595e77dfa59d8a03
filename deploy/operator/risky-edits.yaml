# Denies an edit of an AccountSet that can break a running application, unless the same edit changes the annotation
# credentials.cozystack.io/confirm. A revert changes the annotation back, and therefore passes too.
# See docs/databases/accountsets.md#confirming-an-edit.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mintonce-risky-edits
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
        operations: [UPDATE]
  matchConditions:
    - name: not-confirmed
      expression: >-
        oldObject.metadata.?annotations[?'credentials.cozystack.io/confirm'].orValue('')
        == object.metadata.?annotations[?'credentials.cozystack.io/confirm'].orValue('')
  variables:
    - name: oldServer
      expression: dyn(oldObject.spec.server)
    - name: newServer
      expression: dyn(object.spec.server)
    - name: oldAccounts
      expression: dyn(oldObject.spec).?accounts.orValue([])
    - name: newAccounts
      expression: dyn(object.spec).?accounts.orValue([])
    - name: delivered
      expression: variables.oldAccounts.filter(account, has(account.deliverTo))
    # The reason of the condition Ready. Empty until the operator has written a status.
    - name: reasons
      expression: >-
        oldObject.?status.?conditions.orValue([]).filter(condition, condition.type == 'Ready').map(condition, condition.reason)

    # Edits of spec.server that affect every Login.

    # A failover must not wait for a confirmation.
    - name: cannotUseServer
      expression: >-
        variables.reasons.exists(reason, reason in
        ['Unreachable', 'TimedOut', 'ReadOnly', 'LoginRefused', 'CertificateRefused', 'AdminSecretUnusable'])
    # The admin Secret provides each part of the address that the spec omits. The policy cannot read the Secret.
    - name: changedAddress
      expression: >-
        ['host', 'port'].filter(field, variables.oldServer[?field] != variables.newServer[?field])
        + (has(variables.newServer.host) || variables.oldServer.adminSecret == variables.newServer.adminSecret ? [] : ['adminSecret'])
        + ['host', 'port', 'database'].filter(field, !variables.newServer[?field].hasValue()
        && variables.oldServer.?adminSecretKeys[?field] != variables.newServer.?adminSecretKeys[?field])
        .map(field, 'adminSecretKeys.' + field)
    - name: inheritsTLS
      expression: "!has(variables.oldServer.clientTLS) && dyn(oldObject).?status.?inheritedClientTLS.hasValue()"
    # Clients that inherit nothing already have the URIs that `unspecified` gives them.
    - name: staysUnspecified
      expression: >-
        !has(variables.oldServer.clientTLS) && !variables.inheritsTLS
        && variables.newServer.?clientTLS.?mode.orValue('') == 'unspecified'
    - name: changesInheritedMode
      expression: >-
        variables.inheritsTLS
        && variables.oldServer.?tls.?mode.orValue('verify-full') != variables.newServer.?tls.?mode.orValue('verify-full')
    # If the AccountSet is waiting for a misspelled database, createDatabase would move its clients to an empty one.
    - name: mayCreateDatabase
      expression: >-
        variables.newServer.?createDatabase.orValue(false) && !variables.oldServer.?createDatabase.orValue(false)
        && variables.reasons.exists(reason, reason != 'Applied')
    - name: changedFields
      expression: >-
        variables.delivered.size() == 0 ? [] :
        (variables.cannotUseServer ? [] : variables.changedAddress)
        + (['database', 'clientHost'] + (variables.staysUnspecified ? [] : ['clientTLS']))
        .filter(field, variables.oldServer[?field] != variables.newServer[?field])
        + (variables.changesInheritedMode ? ['tls.mode'] : [])
        + (variables.mayCreateDatabase ? ['createDatabase'] : [])

    # Edits that take privileges from the users of a Login.

    - name: newUsernames
      expression: variables.newAccounts.map(account, account.?username.orValue(account.name))
    # Each delivered entry, followed by the new entry for its users. A renamed entry can keep its username, or one of its
    # two users. A removed entry has no pair, because its users keep their privileges while a Login uses them.
    # Pairing first keeps the largest AccountSet within the cost limit.
    - name: pairs
      expression: >-
        variables.delivered.map(account, [account]
        + (account.?users.orValue(2) == 2 && !account.?dualPassword.orValue(false) ? ['', '-a', '-b'] : [''])
        .map(suffix, variables.newUsernames.indexOf(account.?username.orValue(account.name) + suffix))
        .filter(index, index >= 0).map(index, variables.newAccounts[index]))
        .filter(pair, pair.size() > 1)
    - name: levels
      expression: "['none', 'read', 'write', 'owner']"
    - name: reduced
      expression: >-
        variables.pairs.filter(pair,
        variables.levels.indexOf(pair[1].?access.orValue('none')) < variables.levels.indexOf(pair[0].?access.orValue('none'))
        || (has(pair[0].role) && pair[0].role != pair[1].?role.orValue(''))
        || !sets.contains(pair[1].?memberOf.orValue([]), pair[0].?memberOf.orValue([]))
        || !sets.contains(pair[1].?privileges.orValue([]), pair[0].?privileges.orValue([])))
        .map(pair, pair[0])
    # Only an access level covers the additional databases.
    - name: losingDatabase
      expression: >-
        sets.contains(variables.newServer.?additionalDatabases.orValue([]), variables.oldServer.?additionalDatabases.orValue([]))
        ? [] : variables.delivered.filter(account, has(account.access))

    # Edits that let the operator revoke a Login's password. It does so when the entry and the Login are gone and it sees
    # no session, but it cannot see brief ones.

    - name: newLogins
      expression: variables.newAccounts.map(account, account.?deliverTo.orValue(''))
    # The users of the new entries, as a username and whether it stands for two users.
    - name: newUsers
      expression: >-
        variables.newAccounts.map(account, account.?username.orValue(account.name)
        + (account.?users.orValue(has(account.deliverTo) ? 2 : 1) == 2 && !account.?dualPassword.orValue(false) ? ' twice' : ''))
    # A replaced entry keeps its Login, and a renamed Login keeps its users.
    - name: abandoned
      expression: >-
        variables.delivered.filter(account, !(account.deliverTo in variables.newLogins)
        && !(account.?username.orValue(account.name)
        + (account.?users.orValue(2) == 2 && !account.?dualPassword.orValue(false) ? ' twice' : '') in variables.newUsers))

    # Edits that erase the password that an adopted user already had, which no Secret can restore.

    # The Credentials of the old adopted entries, and those of all new entries. Renaming an entry removes its Credentials.
    - name: credentials
      expression: >-
        [dyn(variables.oldAccounts.filter(account, account.?adopt.orValue(false))), variables.newAccounts].map(accounts,
        ['-a', '-b'].map(suffix, accounts.map(account, request.name + '.' + account.name
        + (account.?dualPassword.orValue(false) || account.?users.orValue(has(account.deliverTo) ? 2 : 1) == 2 ? suffix : ''))))
        .map(halves, halves[0] + halves[1])
    - name: erased
      expression: >-
        dyn(oldObject).?status.?users.orValue([]).filter(user, user.?hasOtherPassword.orValue(false)
        && user.credential in variables.credentials[0] && !(user.credential in variables.credentials[1]))

    # The message. The API server discards one over 5 KiB, so it names only the first entry, Login and user.

    - name: affected
      expression: "variables.changedFields.size() > 0 ? variables.delivered : variables.reduced + variables.losingDatabase"
    - name: changes
      expression: >-
        (variables.changedFields.size() == 0 ? [] : ['changing ' + variables.changedFields.map(field, 'spec.server.' + field).join(', ')])
        + (variables.losingDatabase.size() == 0 ? [] : ['removing an item of spec.server.additionalDatabases'])
        + (variables.reduced.size() == 0 ? [] : ['reducing the privileges of the account ' + string(variables.reduced[0].name)
        + (variables.reduced.size() == 1 ? '' : ' (and ' + string(variables.reduced.size() - 1) + ' more)')])
    - name: risks
      expression: >-
        (variables.affected.size() == 0 ? [] : [variables.changes.join(' and ')
        + ' can break the workloads that use the Login ' + string(variables.affected[0].deliverTo)
        + (variables.affected.all(account, account.deliverTo == variables.affected[0].deliverTo) ? '' : ' and other Logins')])
        + (variables.abandoned.size() == 0 ? [] : ['removing the last entry of the Login ' + string(variables.abandoned[0].deliverTo)
        + (variables.abandoned.all(account, account.deliverTo == variables.abandoned[0].deliverTo) ? '' : ' and other Logins')
        + ' revokes its password once the Login is gone, even if a workload still uses it'])
        + (variables.erased.size() == 0 ? [] : ['removing the account ' + string(variables.erased[0].credential)
        + (variables.erased.size() == 1 ? '' : ' (and ' + string(variables.erased.size() - 1) + ' more)')
        + ' can erase the password that its user had before it was adopted'])
  validations:
    - expression: variables.risks.size() == 0
      messageExpression: >-
        variables.risks.join(', and ') + '. If you intend this, give the annotation credentials.cozystack.io/confirm a new value '
        + 'in the same edit, and commit it with the manifest. No part of this edit was applied, so to remove access urgently, '
        + 'use "kubectl revoke". See docs/databases/accountsets.md'
      # With the default reason, Invalid, a forced apply by kubectl or Flux would delete and recreate the AccountSet.
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mintonce-risky-edits
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: operator
spec:
  policyName: mintonce-risky-edits
  validationActions: [Deny]
---
# Warns that deleting an AccountSet does not revoke the passwords of its Logins. A denial would hang the deletion of a
# namespace.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mintonce-deletions
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: operator
spec:
  failurePolicy: Ignore
  matchConstraints:
    resourceRules:
      - apiGroups: [delivery.credentials.cozystack.io]
        apiVersions: ["*"]
        resources: [accountsets]
        operations: [DELETE]
  variables:
    - name: logins
      expression: >-
        dyn(oldObject.spec).?accounts.orValue([]).filter(account, has(account.deliverTo)).map(account, string(account.deliverTo))
  validations:
    - expression: variables.logins.size() == 0
      messageExpression: >-
        'deleting the AccountSet ' + oldObject.metadata.name + ' does not revoke the passwords of the Login ' + variables.logins[0]
        + (variables.logins.all(login, login == variables.logins[0]) ? '' : ' and other Logins')
        + '. Unless you have revoked them, they keep working, and cannot be rotated or revoked until you apply the AccountSet again. '
        + 'To end them, do that and run: kubectl revoke -n ' + request.namespace + ' --account-set ' + oldObject.metadata.name + ' --force. '
        + 'Team members and passwords with an expiry time are locked. See docs/databases/accountsets.md#deleting-an-accountset'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mintonce-deletions
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: operator
spec:
  policyName: mintonce-deletions
  validationActions: [Warn]
