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
          env:
            - name: MINTONCE_UI
              value: "on"
            # The proxy sends the ID token of each user, and the mint service verifies it. The audience is the client ID
            # of the proxy.
            - name: MINTONCE_AUTHENTICATION_CONFIG
              value: |
                apiVersion: apiserver.config.k8s.io/v1
                kind: AuthenticationConfiguration
                jwt:
                  - issuer:
                      url: https://id.example.org
                      audiences: [mintonce-page]
                    claimMappings:
                      username: {claim: email, prefix: ""}
