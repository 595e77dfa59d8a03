apiVersion: apps/v1
kind: Deployment
metadata:
  name: orders-api
  namespace: default
spec:
  selector:
    matchLabels:
      app: orders-api
  template:
    metadata:
      labels:
        app: orders-api
    spec:
      automountServiceAccountToken: false
      containers:
        - name: api
          image: registry.example.org/orders-api:1.0.0
          # Changing the name changes the pod template, which replaces the pods.
          env:
            - name: PGUSER
              valueFrom:
                secretKeyRef:
                  name: orders-login-1
                  key: username
            - name: PGPASSWORD
              valueFrom:
                secretKeyRef:
                  name: orders-login-1
                  key: password
