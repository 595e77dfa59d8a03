# For a server with exactly one user: minting or revoking deletes all other users and roles.
# Prefer rotating/opensearch.yaml, which has a Secret for each user.
#
# Not tested: based on the source code of the OpenSearch security plugin 3.5.
# A Login needs settleSeconds: 180, because the kubelet takes a minute or two to update the file before it is uploaded.
#
# First create two Secrets with ca.crt, tls.crt and a PKCS #8 tls.key, from a CA that signs nothing else:
# search-tls for the server (also valid as a client), and search-admin-tls for a client with the subject CN=admin.
apiVersion: v1
kind: Secret
type: Opaque
metadata:
  name: search.admin.account
  labels:
    credentials.cozystack.io/account: "true"
  annotations:
    credentials.cozystack.io/format: bcrypt
    credentials.cozystack.io/username: admin
    credentials.cozystack.io/key: internal_users.yml
    credentials.cozystack.io/template: |
      _meta: { type: internalusers, config_version: 2 }
      "{username}":
        hash: "{value}"
        reserved: true
        backend_roles: [admin]
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: search
data:
  opensearch.yml: |
    discovery.type: single-node
    http.host: 0.0.0.0
    plugins.security:
      # Refuse requests until the first upload. With true, it would load the image's demo users.
      allow_default_init_securityindex: false
      authcz.admin_dn: [CN=admin]
      ssl.transport: { pemcert_filepath: tls/tls.crt, pemkey_filepath: tls/tls.key, pemtrustedcas_filepath: tls/ca.crt }
      ssl.http: { enabled: true, pemcert_filepath: tls/tls.crt, pemkey_filepath: tls/tls.key, pemtrustedcas_filepath: tls/ca.crt }
---
apiVersion: v1
kind: Pod
metadata:
  name: search
spec:
  containers:
    - name: opensearch
      image: docker.io/opensearchproject/opensearch:3.5.0
      env:
        - { name: DISABLE_INSTALL_DEMO_CONFIG, value: "true" } # the demo administrator's private key is public
      readinessProbe: { tcpSocket: { port: 9200 }, periodSeconds: 2 }
      volumeMounts:
        - { name: config, mountPath: /usr/share/opensearch/config/opensearch.yml, subPath: opensearch.yml }
        - { name: tls, mountPath: /usr/share/opensearch/config/tls }
    # OpenSearch keeps its users in an index. A restart does not read the file: only an upload does.
    # This one replaces all users and roles.
    - name: uploader
      image: docker.io/opensearchproject/opensearch:3.5.0
      workingDir: /usr/share/opensearch
      command:
        - bash
        - -c
        - |
          while sleep 5; do
            now=$(cat /etc/account/internal_users.yml)
            [ "$now" = "$loaded" ] && continue
            echo "$now" > config/opensearch-security/internal_users.yml &&
              bash plugins/opensearch-security/tools/securityadmin.sh -cd config/opensearch-security -icl -nhnv \
                -cacert /etc/admin/ca.crt -cert /etc/admin/tls.crt -key /etc/admin/tls.key &&
              loaded=$now
          done
      volumeMounts:
        - { name: account, mountPath: /etc/account } # no subPath: it would never get a new password
        - { name: admin, mountPath: /etc/admin }
  volumes:
    - name: config
      configMap: { name: search }
    - name: tls
      secret: { secretName: search-tls }
    - name: admin
      secret: { secretName: search-admin-tls }
    - name: account
      # Listing the key makes the pod wait until the first password is minted.
      secret:
        secretName: search.admin.account
        items: [{ key: internal_users.yml, path: internal_users.yml }]
