# Warns about an edit of an AccountSet that can break a running application, or denies it if the AccountSet is labeled
# as protected both before and after the edit. See docs/databases/changing-an-accountset.md#protecting-an-accountset.
#
# One policy with two bindings would not work, because an objectSelector matches if either object has the label, and would
# deny the edit that removes it. The List lets the two policies share their rules through YAML anchors.
apiVersion: v1
kind: List
items:
  - apiVersion: admissionregistration.k8s.io/v1
    kind: ValidatingAdmissionPolicy
    metadata:
      name: mintonce-risky-edits
      labels: &labels
        app.kubernetes.io/name: mintonce
        app.kubernetes.io/component: operator
    spec:
      failurePolicy: Fail
      matchConstraints: &updates
        resourceRules:
          - apiGroups: [delivery.credentials.cozystack.io]
            apiVersions: ["*"]
            resources: [accountsets]
            operations: [UPDATE]
      matchConditions:
        - name: not-protected
          expression: >-
            [oldObject, object].exists(set, set.metadata.?labels[?'credentials.cozystack.io/protected'].orValue('') != 'true')
      variables: &variables
        - name: delivered
          expression: dyn(oldObject.spec).?accounts.orValue([]).filter(account, has(account.deliverTo))
        # If the AccountSet is waiting for a misspelled database, createDatabase would move its clients to an empty one.
        - name: mayCreateDatabase
          expression: >-
            object.spec.server.?createDatabase.orValue(false) && !oldObject.spec.server.?createDatabase.orValue(false)
            && oldObject.?status.?conditions.orValue([]).exists(condition, condition.type == 'Ready' && condition.status == 'False')
        - name: changedFields
          expression: >-
            ['host', 'port', 'database', 'clientHost', 'clientTLS']
            .filter(field, dyn(oldObject.spec.server)[?field] != dyn(object.spec.server)[?field])
            .map(field, 'spec.server.' + field)
            + (variables.mayCreateDatabase ? ['spec.server.createDatabase'] : [])
        - name: levelsBelow
          expression: "{'read': ['none'], 'write': ['none', 'read'], 'owner': ['none', 'read', 'write']}"
        # LEVEL:USERNAME for each new entry. A renamed entry can keep its username, and with it its users.
        - name: newLevels
          expression: >-
            object.spec.?accounts.orValue([])
            .map(account, account.?access.orValue('none') + ':' + account.?username.orValue(account.name))
        # A removed entry does not count, because its users keep their privileges while a Login uses them.
        - name: lowered
          expression: >-
            variables.delivered.filter(account, has(account.access) && variables.levelsBelow[account.access]
            .exists(level, (level + ':' + account.?username.orValue(account.name)) in variables.newLevels))
        - name: affected
          expression: "variables.changedFields.size() > 0 ? variables.delivered : variables.lowered"
        # The API server discards a message over 5 KiB, so it names only the first entry and the first Login.
        - name: changes
          expression: >-
            (variables.changedFields.size() == 0 ? [] : ['changing ' + variables.changedFields.join(', ')])
            + (variables.lowered.size() == 0 ? [] : ['lowering the access of the account ' + string(variables.lowered[0].name)
            + (variables.lowered.size() == 1 ? '' : ' (and ' + string(variables.lowered.size() - 1) + ' more)')])
        - name: risk
          expression: >-
            variables.changes.join(' and ') + ' can break the workloads that use the Login ' + string(variables.affected[0].deliverTo)
            + (variables.affected.all(account, account.deliverTo == variables.affected[0].deliverTo) ? '' : ' and other Logins')
      validations:
        - expression: variables.affected.size() == 0
          messageExpression: >-
            variables.risk + '. This is only a warning. If the edit is a mistake, revert it. See docs/databases/changing-an-accountset.md'

  - apiVersion: admissionregistration.k8s.io/v1
    kind: ValidatingAdmissionPolicyBinding
    metadata:
      name: mintonce-risky-edits
      labels: *labels
    spec:
      policyName: mintonce-risky-edits
      validationActions: [Warn]

  - apiVersion: admissionregistration.k8s.io/v1
    kind: ValidatingAdmissionPolicy
    metadata:
      name: mintonce-protected
      labels: *labels
    spec:
      failurePolicy: Fail
      matchConstraints: *updates
      matchConditions:
        - name: protected
          expression: >-
            [oldObject, object].all(set, set.metadata.?labels[?'credentials.cozystack.io/protected'].orValue('') == 'true')
      variables: *variables
      validations:
        - expression: variables.affected.size() == 0
          messageExpression: >-
            variables.risk + '. To confirm the edit, remove the label credentials.cozystack.io/protected, '
            + 'and add it back after the edit is applied. If the manifest cannot remove it, first run "kubectl label accountset '
            + request.name + ' -n ' + request.namespace + ' credentials.cozystack.io/protected-". See docs/databases/changing-an-accountset.md'
          # With the default reason, Invalid, a forced apply by kubectl or Flux would delete and recreate the AccountSet.
          reason: Forbidden

  - apiVersion: admissionregistration.k8s.io/v1
    kind: ValidatingAdmissionPolicyBinding
    metadata:
      name: mintonce-protected
      labels: *labels
    spec:
      policyName: mintonce-protected
      validationActions: [Deny]
