# RBAC cannot restrict the Login controller to its own Secrets or to one field of a workload. These policies do.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mintonce-logins-secrets
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: logins
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        resources: [secrets]
        operations: [CREATE, UPDATE]
  matchConditions:
    - name: login-controller-only
      expression: request.userInfo.username == 'system:serviceaccount:mintonce:mintonce-logins'
  variables:
    - name: login
      expression: object.metadata.?labels[?'delivery.credentials.cozystack.io/login'].orValue('')
  validations:
    - expression: >-
        variables.login != '' && (oldObject == null
        || oldObject.metadata.?labels[?'delivery.credentials.cozystack.io/login'].orValue('') == variables.login)
      message: the Login controller may write only Secrets with the label delivery.credentials.cozystack.io/login, and may not add or change it
    # The control plane would fill in a Secret of type kubernetes.io/service-account-token.
    - expression: object.type in ['Opaque', 'kubernetes.io/basic-auth'] || object.type.startsWith('servicebinding.io/')
      message: the Login controller may write only Secrets of type Opaque, kubernetes.io/basic-auth or servicebinding.io/*
    - expression: >-
        !object.metadata.name.endsWith('.account')
        && !object.metadata.?labels[?'credentials.cozystack.io/account'].hasValue()
      message: the Login controller may not write an account Secret
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mintonce-logins-secrets
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: logins
spec:
  policyName: mintonce-logins-secrets
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mintonce-logins-workloads
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: logins
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [apps]
        apiVersions: ["*"]
        resources: [deployments, statefulsets, daemonsets]
        operations: [UPDATE]
  matchConditions:
    - name: login-controller-only
      expression: request.userInfo.username == 'system:serviceaccount:mintonce:mintonce-logins'
  variables:
    # Each level of the object, before and after, with the fields that may differ there.
    - name: levels
      expression: >-
        [[dyn(oldObject.metadata), dyn(object.metadata), dyn(['generation', 'managedFields', 'annotations'])],
        [dyn(oldObject.metadata.?annotations.orValue({})), dyn(object.metadata.?annotations.orValue({})),
        dyn(['deprecated.daemonset.template.generation'])],
        [dyn(oldObject.spec), dyn(object.spec), dyn(['template'])],
        [dyn(oldObject.spec.template), dyn(object.spec.template), dyn(['metadata'])],
        [dyn(oldObject.spec.template.metadata), dyn(object.spec.template.metadata), dyn(['annotations'])]]
    - name: before
      expression: oldObject.spec.template.metadata.?annotations.orValue({})
    - name: after
      expression: object.spec.template.metadata.?annotations.orValue({})
  validations:
    - expression: >-
        variables.levels.all(level, [level[0], level[1]].all(side, side.all(field,
        field in level[2] || (field in level[0] && field in level[1] && level[0][field] == level[1][field]))))
        && variables.before.all(key, key in variables.after)
        && variables.after.all(key, key.startsWith('login.credentials.cozystack.io/')
        || (key in variables.before && variables.before[key] == variables.after[key]))
      message: the Login controller may change only the pod template's annotations login.credentials.cozystack.io/*
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mintonce-logins-workloads
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: logins
spec:
  policyName: mintonce-logins-workloads
  validationActions: [Deny]
---
# This has no effect in a cluster without Argo Rollouts.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mintonce-logins-rollouts
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: logins
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [argoproj.io]
        apiVersions: ["*"]
        resources: [rollouts]
        operations: [UPDATE]
  matchConditions:
    - name: login-controller-only
      expression: request.userInfo.username == 'system:serviceaccount:mintonce:mintonce-logins'
  variables:
    # Each level of the object, before and after, with the fields that may differ there.
    - name: levels
      expression: >-
        [[dyn(oldObject.metadata), dyn(object.metadata), dyn(['generation', 'managedFields'])],
        [dyn(oldObject.spec), dyn(object.spec), dyn(['restartAt'])]]
  validations:
    - expression: >-
        variables.levels.all(level, [level[0], level[1]].all(side, side.all(field,
        field in level[2] || (field in level[0] && field in level[1] && level[0][field] == level[1][field]))))
      message: the Login controller may change only spec.restartAt of a Rollout
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mintonce-logins-rollouts
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: logins
spec:
  policyName: mintonce-logins-rollouts
  validationActions: [Deny]
