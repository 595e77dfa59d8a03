# A Login needs `settleSeconds: 150`: the kubelet takes a minute or two to update the file.
# For Redis 7 or newer, use the image docker.io/library/redis, with redis-server and redis-cli.
apiVersion: v1
kind: Secret
type: Opaque
metadata:
  name: cache.web.account
  labels:
    credentials.cozystack.io/account: "true"
  annotations:
    credentials.cozystack.io/format: redis-acl
    credentials.cozystack.io/username: web
    credentials.cozystack.io/key: web.acl
    # With @admin, the user could give itself another password.
    credentials.cozystack.io/template: |
      user {username} on {value} ~* &* +@all -@admin
---
apiVersion: v1
kind: Pod
metadata:
  name: cache
spec:
  securityContext: { runAsUser: 999, runAsGroup: 999 }
  containers:
    - name: valkey
      image: docker.io/valkey/valkey:9.1
      command:
        - sh
        - -c
        - |
          # The user `reload` can only run ACL LOAD. Its password exists only in this shell.
          password=$(head -c 24 /dev/urandom | base64)
          hash=$(printf %s "$password" | sha256sum | head -c 64)
          users() {
            echo "user default off" # without this line, anyone can log in
            echo "user reload on #$hash +acl|load"
            for file in /etc/accounts/*.acl; do cat "$file"; echo; done
          }
          users > /tmp/users.acl
          loaded=$(cat /tmp/users.acl)
          while sleep 2; do
            [ "$(users)" = "$loaded" ] && continue
            users > /tmp/users.acl
            REDISCLI_AUTH=$password valkey-cli -e --user reload ACL LOAD && loaded=$(cat /tmp/users.acl)
          done &
          exec valkey-server --aclfile /tmp/users.acl
      readinessProbe: { tcpSocket: { port: 6379 }, periodSeconds: 2 }
      volumeMounts:
        - { name: accounts, mountPath: /etc/accounts } # no subPath: it never updates
  volumes:
    - name: accounts
      projected:
        sources:
          # Listing the key makes the pod wait until the first password is minted.
          - secret: { name: cache.web.account, items: [{ key: web.acl, path: web.acl }] }
