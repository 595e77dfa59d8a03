apiVersion: apps/v1
kind: Deployment
metadata:
  name: mintonce-logins
  namespace: mintonce
spec:
  template:
    spec:
      containers:
        - name: mintonce
          args:
            - --port=9090
            - --server=http://mintonce.mintonce.svc.cluster.local
            - --token-file=/var/run/secrets/mintonce/token
          volumeMounts:
            - name: token
              mountPath: /var/run/secrets/mintonce
              readOnly: true
      volumes:
        # Only the mint service accepts this token. The Kubernetes API does not.
        - name: token
          projected:
            sources:
              - serviceAccountToken:
                  path: token
                  audience: mintonce
