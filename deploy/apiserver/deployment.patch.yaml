apiVersion: apps/v1
kind: Deployment
metadata:
  name: mintonce-apiserver
  namespace: mintonce
spec:
  template:
    spec:
      containers:
        - name: mintonce
          volumeMounts:
            - name: tls
              mountPath: /etc/mintonce/tls
              readOnly: true
      volumes:
        - name: tls
          secret:
            secretName: mintonce-apiserver-tls
            # Any user ID must be able to read the key. Only this container mounts it.
            defaultMode: 292 # 0444
