# The admission webhooks for HelmReleases. See docs/mint-service/gitops-and-webhooks.md#admission-webhooks.
#
# They apply only to the kinds listed below. Use an overlay to list the kinds whose ApplicationDefinition has
# spec.credentials. If no pod is ready, creating such an application or changing its values fails. Other writes are not
# affected.
#
# For this reason, apply this file last on first installation, using the label credentials.cozystack.io/stage.
#
# The mint service responds within eight seconds, with an error if it times out. kube-apiserver waits for ten.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: apiserver
    credentials.cozystack.io/stage: webhooks
webhooks:
  # Creates account Secrets before the application is stored, and rejects invalid names.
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
      # Never blocks finalizers.
      - name: is-not-being-deleted
        expression: "!has(object.metadata.deletionTimestamp)"
      - name: changes-values
        expression: >-
          oldObject == null ||
          object.?spec.?values.orValue({}) != oldObject.?spec.?values.orValue({})
    failurePolicy: Fail
    sideEffects: NoneOnDryRun
    timeoutSeconds: 10
  # Checks that the chart still finds its Secrets. Adopts Secrets that were seeded before the application was stored.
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
  # A suspended release must be resumed before it is deleted, or Flux would skip the uninstall.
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
webhooks:
  # Removes passwords from the values, and adds the account Secrets to valuesFrom.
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
  # The same for all other updates, because the platform resets valuesFrom.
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
