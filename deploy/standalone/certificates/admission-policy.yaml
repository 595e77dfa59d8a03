# Permission to patch a webhook configuration would let the mint service intercept any write in the cluster. This policy
# allows it to change only caBundle.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mintonce-ca-bundle
  labels:
    app.kubernetes.io/name: mintonce
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [apiregistration.k8s.io, admissionregistration.k8s.io]
        apiVersions: ["*"]
        resources: [apiservices, validatingwebhookconfigurations, mutatingwebhookconfigurations]
        operations: [CREATE, UPDATE]
  matchConditions:
    - name: mint-service-only
      expression: request.userInfo.username == 'system:serviceaccount:mintonce:mintonce'
  variables:
    - name: after
      expression: "has(object.spec) ? [object.spec] : object.webhooks"
    - name: before
      expression: "has(oldObject.spec) ? [oldObject.spec] : oldObject.webhooks"
  validations:
    # The clientConfig of a webhook holds caBundle, and either a service or a URL.
    - expression: >-
        size(variables.after) == size(variables.before)
        && variables.after.all(a, variables.before.exists(b,
        a.?clientConfig.?service == b.?clientConfig.?service && a.?clientConfig.?url == b.?clientConfig.?url
        && [a, b].all(side, side.all(field,
        field in ['caBundle', 'clientConfig'] || (field in a && field in b && a[field] == b[field])))))
      message: mintonce may change only caBundle
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mintonce-ca-bundle
  labels:
    app.kubernetes.io/name: mintonce
spec:
  policyName: mintonce-ca-bundle
  validationActions: [Deny]
