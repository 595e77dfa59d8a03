apiVersion: v1
kind: Secret
type: Opaque
metadata:
  name: wiki.admin.account
  labels:
    credentials.cozystack.io/account: "true"
  annotations:
    credentials.cozystack.io/format: bcrypt
    credentials.cozystack.io/username: admin
    credentials.cozystack.io/htpasswd-key: users
---
apiVersion: traefik.io/v1alpha1
kind: Middleware
metadata:
  name: wiki
spec:
  basicAuth: { secret: wiki.admin.account, removeHeader: true }
---
apiVersion: traefik.io/v1alpha1
kind: IngressRoute
metadata:
  name: wiki
spec:
  entryPoints: [web] # use websecure in production: the password is sent in a header
  routes:
    - kind: Rule
      match: Host(`localhost`)
      middlewares: [{ name: wiki }]
      services: [{ name: wiki, port: 80 }]
---
apiVersion: v1
kind: Service
metadata:
  name: wiki
spec:
  selector: { app: wiki }
  ports: [{ port: 80 }]
---
# A stand-in for your application.
apiVersion: v1
kind: Pod
metadata:
  name: wiki
  labels: { app: wiki }
spec:
  containers:
    - name: nginx
      image: docker.io/library/nginx:stable
      command: [nginx, -g, daemon off;]
