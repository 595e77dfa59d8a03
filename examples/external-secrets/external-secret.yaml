apiVersion: external-secrets.io/v1
kind: ExternalSecret
metadata:
  name: orders-login
  namespace: default
spec:
  # Any other policy would replace the password repeatedly.
  refreshPolicy: CreatedOnce
  # Has the same effect on operator versions that do not support refreshPolicy: the Secret is synced only once.
  refreshInterval: 0s
  target:
    name: orders-login
    creationPolicy: Owner
    template:
      type: kubernetes.io/basic-auth
      data:
        username: "{{ .username }}"
        password: "{{ .password }}"
        uri: postgresql://{{ .username }}:{{ .password }}@orders-rw:5432/app
  dataFrom:
    - sourceRef:
        generatorRef:
          apiVersion: generators.external-secrets.io/v1alpha1
          kind: Webhook
          name: orders.web
