apiVersion: apps/v1
kind: Deployment
metadata:
  name: mintonce-apiserver
spec:
  template:
    spec:
      containers:
        - name: mintonce
          env:
            - name: MINTONCE_TLS_DNS_NAMES
              value: mintonce-apiserver.mintonce.svc,mintonce-admission.mintonce.svc
