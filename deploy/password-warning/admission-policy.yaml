# Warns a tenant who sets a password in an application. The mutating webhook discards that password, but its warning
# goes to the Cozystack API server, which does not pass it on. That server evaluates this policy itself.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mintonce-password-warning
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: admission
spec:
  failurePolicy: Ignore
  paramKind:
    apiVersion: cozystack.io/v1alpha1
    kind: ApplicationDefinition
  matchConstraints:
    resourceRules:
      - apiGroups: [apps.cozystack.io]
        apiVersions: [v1alpha1]
        resources: ["*"]
        operations: [CREATE, UPDATE]
  # The policy runs once for each definition. In a kind that does not declare its users, the password does take effect.
  matchConditions:
    - name: defines-this-kind
      expression: params.?spec.?application.?kind.orValue('') == request.kind.kind
    - name: declares-users
      expression: >-
        params.?spec.?credentials.?accounts.orValue([]).exists(source, source.?path.orValue('') == 'users')
        || params.metadata.?annotations[?'credentials.cozystack.io/definition'].orValue('')
        .matches(r'"path"\s*:\s*"users"')
  variables:
    - name: users
      expression: object.?spec.?users.orValue({})
    # Usernames only. A message must never contain a password.
    - name: withPassword
      expression: >-
        variables.users == null ? [] : variables.users.filter(name, variables.users[name] != null
        && has(variables.users[name].password)
        && variables.users[name].password != null && variables.users[name].password != '')
  validations:
    - expression: size(variables.withPassword) == 0
      messageExpression: >-
        'spec.users.' + variables.withPassword[0] + '.password has no effect, and any current password still works: '
        + 'to replace it, run kubectl mint (with --server on Knative or a worker)'
        + (size(variables.withPassword) > 1 ? '; other users have this field too' : '')
      message: "a password in spec.users has no effect, and any current password still works: to replace it, run kubectl mint (with --server on Knative or a worker)"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mintonce-password-warning
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: admission
spec:
  policyName: mintonce-password-warning
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow
  validationActions: [Warn]
