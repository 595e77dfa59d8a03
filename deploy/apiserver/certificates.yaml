# The CA for this installation and the serving certificate that it signs. cainjector injects the CA into the APIService.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: mintonce-self-signed
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: apiserver
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: mintonce-apiserver-ca
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: apiserver
spec:
  isCA: true
  commonName: mintonce-apiserver-ca
  secretName: mintonce-apiserver-ca
  duration: 87600h # ten years
  renewBefore: 8760h
  privateKey:
    algorithm: ECDSA
    size: 256
    # Reusing the key keeps existing certificates valid when the CA is renewed. With a new key, kube-apiserver would
    # switch to the new CA before the pods do.
    rotationPolicy: Never
  usages: [cert sign, crl sign]
  issuerRef:
    group: cert-manager.io
    kind: Issuer
    name: mintonce-self-signed
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: mintonce-apiserver-ca
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: apiserver
spec:
  ca:
    secretName: mintonce-apiserver-ca
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: mintonce-apiserver
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: apiserver
spec:
  secretName: mintonce-apiserver-tls
  duration: 2160h # 90 days
  renewBefore: 720h
  privateKey:
    algorithm: ECDSA
    size: 256
    rotationPolicy: Always
  usages: [digital signature, server auth]
  # The DNS names that kube-apiserver uses to reach the APIService and the webhooks.
  dnsNames: [mintonce-apiserver.mintonce.svc, mintonce-admission.mintonce.svc]
  issuerRef:
    group: cert-manager.io
    kind: Issuer
    name: mintonce-apiserver-ca
