# oauth2-proxy signs people in, and adds their ID token to each request. Point your Ingress at its Service, with TLS.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: mintonce-page
  namespace: mintonce
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: mintonce-page }
  template:
    metadata:
      labels: { app.kubernetes.io/name: mintonce-page }
    spec:
      # The proxy has no permissions in the cluster.
      automountServiceAccountToken: false
      containers:
        - name: oauth2-proxy
          image: quay.io/oauth2-proxy/oauth2-proxy:v7.15.6
          args:
            # Change these three.
            - --oidc-issuer-url=https://id.example.org
            - --client-id=mintonce-page
            - --redirect-url=https://passwords.example.org/oauth2/callback

            - --provider=oidc
            - --code-challenge-method=S256
            - --skip-provider-button
            # Anyone at the issuer may sign in. RBAC decides what they may see and do.
            - --email-domain=*
            - --http-address=0.0.0.0:4180
            - --upstream=https://mintonce-apiserver.mintonce.svc
            - --pass-authorization-header
            - --pass-basic-auth=false
            # After a session expires, API calls from the web UI get a 401 response instead of a redirect.
            - --api-route=^/apis/
            # Refreshes the ID token, or terminates the session if the token has expired. Otherwise, the cookie would
            # outlive the token.
            - --cookie-refresh=30s
            - --cookie-expire=8h
            - --cookie-name=__Host-mintonce
            - --cookie-samesite=lax
          env:
            - name: OAUTH2_PROXY_CLIENT_SECRET
              valueFrom: { secretKeyRef: { name: mintonce-page, key: client-secret } }
            - name: OAUTH2_PROXY_COOKIE_SECRET
              valueFrom: { secretKeyRef: { name: mintonce-page, key: cookie-secret } }
            # Trusts the mintonce CA in addition to the public CAs.
            - name: SSL_CERT_DIR
              value: /etc/mintonce/ca
          ports:
            - { name: http, containerPort: 4180 }
          readinessProbe:
            httpGet: { path: /ping, port: http }
          resources:
            requests: { cpu: 10m, memory: 32Mi }
            limits: { memory: 128Mi }
          securityContext:
            runAsNonRoot: true
            runAsUser: 65532
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
            seccompProfile: { type: RuntimeDefault }
          volumeMounts:
            - { name: ca, mountPath: /etc/mintonce/ca, readOnly: true }
      volumes:
        - name: ca
          secret:
            secretName: mintonce-ca
            # Only the certificate. This Secret also holds the CA's key.
            items: [{ key: ca.crt, path: ca.crt }]
---
apiVersion: v1
kind: Service
metadata:
  name: mintonce-page
  namespace: mintonce
spec:
  selector: { app.kubernetes.io/name: mintonce-page }
  ports:
    - { name: http, port: 80, targetPort: http }
