# Follow docs/databases/importing-an-existing-database.md#an-application-that-reads-its-roles-secret,
# which also sets this account's role and locks app.
apiVersion: v1
kind: Secret
type: kubernetes.io/basic-auth
metadata:
  name: orders.reports.account
  namespace: db
  labels:
    credentials.cozystack.io/account: "true"
    cnpg.io/reload: "true"
  annotations:
    credentials.cozystack.io/format: scram-sha-256
    credentials.cozystack.io/deliver-to: db/reports
stringData:
  username: reports
---
apiVersion: postgresql.cnpg.io/v1
kind: DatabaseRole
metadata: { name: reports, namespace: db }
spec:
  cluster: { name: orders }
  name: reports
  login: true
  inRoles: [app] # the role that the application uses today
  passwordSecret: { name: orders.reports.account }
---
apiVersion: delivery.credentials.cozystack.io/v1alpha1
kind: Login
metadata: { name: reports, namespace: db }
spec:
  credentials: { names: [orders.reports] }
  secret:
    name: reports-login
    data:
      uri: postgresql://{username}:{password}@orders-rw.db/app
