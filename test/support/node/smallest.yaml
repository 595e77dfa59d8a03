# The smallest Knative Service, with Knative's default probe.
apiVersion: serving.knative.dev/v1
kind: Service
metadata: { name: smallest }
spec:
  template:
    spec:
      containers:
        - image: dev.local/smallest:1
          resources: { requests: { cpu: 50m } }
