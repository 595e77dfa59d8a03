apiVersion: v1
kind: Secret
type: Opaque
metadata:
  name: site.admin.account
  labels:
    credentials.cozystack.io/account: "true"
  annotations:
    credentials.cozystack.io/format: sha512-crypt
    credentials.cozystack.io/username: admin
    credentials.cozystack.io/htpasswd-key: auth
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: site
data:
  site.conf: |
    server {
      listen 8080;
      root /usr/share/nginx/html;
      auth_basic site;
      auth_basic_user_file /etc/nginx/account/auth;
    }
---
apiVersion: v1
kind: Pod
metadata:
  name: site
spec:
  containers:
    - name: nginx
      image: docker.io/library/nginx:stable
      command: [nginx, -g, daemon off;]
      readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 2 }
      volumeMounts:
        - { name: config, mountPath: /etc/nginx/conf.d }
        - { name: account, mountPath: /etc/nginx/account } # no subPath: it would never get a new password
  volumes:
    - name: config
      configMap: { name: site }
    - name: account
      # Listing the key makes the pod wait until the first password is minted.
      secret: { secretName: site.admin.account, items: [{ key: auth, path: auth }] }
