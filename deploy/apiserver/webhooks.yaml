# What kube-apiserver asks before it stores or deletes a HelmRelease. docs/admission.md says what each of them does.
#
# Only applications of the kinds below are asked about: keep the list equal to the kinds whose ApplicationDefinition has
# spec.credentials, in an overlay. While no pod is ready, creating an application of these kinds and changing its values
# fails; everything else goes on, other HelmReleases too.
#
# For that reason a first installation applies this file last, by the label credentials.cozystack.io/stage.
#
# The function answers within eight seconds, with the reason when it is too late; kube-apiserver gives up after ten.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: apiserver
    credentials.cozystack.io/stage: webhooks
  annotations:
    # cert-manager's cainjector fills in every caBundle from the Secret of this Certificate.
    cert-manager.io/inject-ca-from: mintonce/mintonce-apiserver
webhooks:
  # Accounts get their Secrets before the application is stored; names that cannot be are refused.
  - name: values.validate.credentials.cozystack.io
    admissionReviewVersions: [v1]
    clientConfig: &validate
      service:
        namespace: mintonce
        name: mintonce-admission
        port: 443
        path: /admission/validate
    rules:
      - apiGroups: [helm.toolkit.fluxcd.io]
        apiVersions: ["*"]
        resources: [helmreleases]
        operations: [CREATE, UPDATE]
        scope: Namespaced
    objectSelector: &served
      matchExpressions:
        - key: apps.cozystack.io/application.kind
          operator: In
          values: [Postgres, MariaDB, ClickHouse, Redis]
    matchConditions:
      # Finalizers are never held up.
      - name: is-not-being-deleted
        expression: "!has(object.metadata.deletionTimestamp)"
      - name: changes-values
        expression: >-
          oldObject == null ||
          object.?spec.?values.orValue({}) != oldObject.?spec.?values.orValue({})
    failurePolicy: Fail
    sideEffects: NoneOnDryRun
    timeoutSeconds: 10
  # Nothing is judged: what was seeded before the application was stored is adopted.
  - name: other.validate.credentials.cozystack.io
    admissionReviewVersions: [v1]
    clientConfig: *validate
    rules:
      - apiGroups: [helm.toolkit.fluxcd.io]
        apiVersions: ["*"]
        resources: [helmreleases]
        operations: [UPDATE]
        scope: Namespaced
    objectSelector: *served
    matchConditions:
      - name: is-not-being-deleted
        expression: "!has(object.metadata.deletionTimestamp)"
      - name: keeps-values
        expression: object.?spec.?values.orValue({}) == oldObject.?spec.?values.orValue({})
    failurePolicy: Ignore
    sideEffects: NoneOnDryRun
    timeoutSeconds: 10
  # A suspended release is resumed before it is deleted: Flux would skip its uninstall.
  - name: delete.validate.credentials.cozystack.io
    admissionReviewVersions: [v1]
    clientConfig: *validate
    rules:
      - apiGroups: [helm.toolkit.fluxcd.io]
        apiVersions: ["*"]
        resources: [helmreleases]
        operations: [DELETE]
        scope: Namespaced
    objectSelector: *served
    failurePolicy: Ignore
    sideEffects: None
    timeoutSeconds: 10
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: apiserver
    credentials.cozystack.io/stage: webhooks
  annotations:
    cert-manager.io/inject-ca-from: mintonce/mintonce-apiserver
webhooks:
  # Passwords that a write brings are dropped, and valuesFrom gets the stored values of the accounts.
  - name: values.mutate.credentials.cozystack.io
    admissionReviewVersions: [v1]
    clientConfig: &mutate
      service:
        namespace: mintonce
        name: mintonce-admission
        port: 443
        path: /admission/mutate
    rules:
      - apiGroups: [helm.toolkit.fluxcd.io]
        apiVersions: ["*"]
        resources: [helmreleases]
        operations: [CREATE, UPDATE]
        scope: Namespaced
    objectSelector: &served
      matchExpressions:
        - key: apps.cozystack.io/application.kind
          operator: In
          values: [Postgres, MariaDB, ClickHouse, Redis]
    matchConditions:
      - name: is-not-being-deleted
        expression: "!has(object.metadata.deletionTimestamp)"
      - name: changes-values
        expression: >-
          oldObject == null ||
          object.?spec.?values.orValue({}) != oldObject.?spec.?values.orValue({})
    # Another webhook may change the values or valuesFrom after this one.
    reinvocationPolicy: IfNeeded
    failurePolicy: Fail
    sideEffects: None
    timeoutSeconds: 10
  # The same for whatever else is written: the platform resets valuesFrom.
  - name: other.mutate.credentials.cozystack.io
    admissionReviewVersions: [v1]
    clientConfig: *mutate
    rules:
      - apiGroups: [helm.toolkit.fluxcd.io]
        apiVersions: ["*"]
        resources: [helmreleases]
        operations: [UPDATE]
        scope: Namespaced
    objectSelector: *served
    matchConditions:
      - name: is-not-being-deleted
        expression: "!has(object.metadata.deletionTimestamp)"
      - name: keeps-values
        expression: object.?spec.?values.orValue({}) == oldObject.?spec.?values.orValue({})
    reinvocationPolicy: IfNeeded
    failurePolicy: Ignore
    sideEffects: None
    timeoutSeconds: 10
