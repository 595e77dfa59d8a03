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
              value: mintonce-apiserver.mintonce.svc
            - name: MINTONCE_TLS_CA_SECRET
              value: mintonce/mintonce-ca
          volumeMounts:
            - name: tls
              mountPath: /etc/mintonce/tls
              readOnly: false
      # Each pod writes its serving certificate and key here.
      volumes:
        - name: tls
          emptyDir:
            medium: Memory
            sizeLimit: 1Mi
