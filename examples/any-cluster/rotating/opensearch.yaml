# OpenSearch with one Secret per user and two alternating users, for the namespace "default". See examples/any-cluster/README.md.
#
# First create two Secrets with ca.crt, tls.crt and a PKCS #8 tls.key, from a CA that signs nothing else:
# logs-tls for the server (also valid for localhost, and as a client), and logs-admin-tls for a client with the subject
# CN=admin.
apiVersion: v1
kind: Secret
type: Opaque
metadata:
  name: logs.web-a.account
  labels:
    credentials.cozystack.io/account: "true"
  annotations:
    credentials.cozystack.io/format: bcrypt
    credentials.cozystack.io/username: web-a
    credentials.cozystack.io/deliver-to: default/web-logs
    credentials.cozystack.io/key: user.json
    credentials.cozystack.io/template: |
      { "hash": "{value}", "opendistro_security_roles": ["readall"] }
---
apiVersion: v1
kind: Secret
type: Opaque
metadata:
  name: logs.web-b.account
  labels:
    credentials.cozystack.io/account: "true"
  annotations:
    credentials.cozystack.io/format: bcrypt
    credentials.cozystack.io/username: web-b
    credentials.cozystack.io/deliver-to: default/web-logs
    credentials.cozystack.io/key: user.json
    credentials.cozystack.io/template: |
      { "hash": "{value}", "opendistro_security_roles": ["readall"] }
---
apiVersion: delivery.credentials.cozystack.io/v1alpha1
kind: Login
metadata:
  name: web-logs
spec:
  credentials: { names: [logs.web-a, logs.web-b] }
  settleSeconds: 180 # the kubelet takes a minute or two to update a file, and then it is sent
  rotation: { schedule: "0 3 1 * *" }
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: logs
data:
  opensearch.yml: |
    discovery.type: single-node
    http.host: 0.0.0.0
    plugins.security:
      # The first start loads the image's roles, and the file below.
      allow_default_init_securityindex: true
      authcz.admin_dn: [CN=admin]
      ssl.transport: { pemcert_filepath: tls/tls.crt, pemkey_filepath: tls/tls.key, pemtrustedcas_filepath: tls/ca.crt }
      ssl.http: { enabled: true, pemcert_filepath: tls/tls.crt, pemkey_filepath: tls/tls.key, pemtrustedcas_filepath: tls/ca.crt }
  # It replaces the image's demo users, whose passwords are public.
  internal_users.yml: |
    _meta: { type: internalusers, config_version: 2 }
---
apiVersion: v1
kind: Pod
metadata:
  name: logs
spec:
  containers:
    - name: opensearch
      image: docker.io/opensearchproject/opensearch:2.19.1
      env:
        - { name: DISABLE_INSTALL_DEMO_CONFIG, value: "true" } # the demo administrator's private key is public
      readinessProbe: { tcpSocket: { port: 9200 }, periodSeconds: 2 }
      volumeMounts:
        - { name: config, mountPath: /usr/share/opensearch/config/opensearch.yml, subPath: opensearch.yml }
        - name: config
          mountPath: /usr/share/opensearch/config/opensearch-security/internal_users.yml
          subPath: internal_users.yml
        - { name: tls, mountPath: /usr/share/opensearch/config/tls }
        - { name: data, mountPath: /usr/share/opensearch/data }
    # Sends each file that has changed to the security API. That replaces one user, and leaves the others alone.
    - name: users
      image: docker.io/opensearchproject/opensearch:2.19.1
      command:
        - bash
        - -c
        - |
          declare -A sent
          while sleep 2; do
            for file in /etc/users/*; do
              name=${file##*/}
              user=$(cat "$file") || continue
              [ "$user" = "${sent[$name]}" ] && continue
              curl --fail --silent --show-error --max-time 60 --request PUT \
                --cacert /etc/admin/ca.crt --cert /etc/admin/tls.crt --key /etc/admin/tls.key \
                --header 'Content-Type: application/json' --data-binary @- --write-out '\n' \
                "https://localhost:9200/_plugins/_security/api/internalusers/$name" <<<"$user" &&
                sent[$name]=$user
            done
          done
      volumeMounts:
        - { name: users, mountPath: /etc/users } # no subPath: it would never get a new password
        - { name: admin, mountPath: /etc/admin }
  volumes:
    - name: config
      configMap: { name: logs }
    - name: data
      emptyDir: {}
    - name: tls
      secret: { secretName: logs-tls }
    - name: admin
      secret:
        secretName: logs-admin-tls
        items:
          - { key: ca.crt, path: ca.crt }
          - { key: tls.crt, path: tls.crt }
          - { key: tls.key, path: tls.key }
    # Each path is a username. The pod waits until the Login controller has given every account a value.
    - name: users
      projected:
        sources:
          - secret: { name: logs.web-a.account, items: [{ key: user.json, path: web-a }] }
          - secret: { name: logs.web-b.account, items: [{ key: user.json, path: web-b }] }
