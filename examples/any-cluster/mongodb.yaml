# Not tested: based on the source code of the Percona operator for MongoDB 1.22.0, which does not accept hashes.
# The operator polls the Secret every 5 seconds and creates the user once a password has been minted. From then on, it
# reports what it has applied. The default settleSeconds of a Login is enough once the cluster is ready.
apiVersion: v1
kind: Secret
type: kubernetes.io/basic-auth
metadata:
  name: catalog.web.account
  labels:
    credentials.cozystack.io/account: "true"
  annotations:
    credentials.cozystack.io/format: plaintext
stringData:
  username: web
---
apiVersion: psmdb.percona.com/v1
kind: PerconaServerMongoDB
metadata:
  name: catalog
spec:
  crVersion: 1.22.0
  image: percona/percona-server-mongodb:8.0.19-7
  replsets:
    - name: rs0
      size: 3
      volumeSpec:
        persistentVolumeClaim:
          resources: { requests: { storage: 1Gi } }
  users:
    - name: web
      db: catalog
      roles: [{ name: readWrite, db: catalog }]
      passwordSecretRef: { name: catalog.web.account, key: password }
