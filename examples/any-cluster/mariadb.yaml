apiVersion: v1
kind: Secret
type: kubernetes.io/basic-auth
metadata:
  name: shop.web.account
  labels:
    credentials.cozystack.io/account: "true"
    k8s.mariadb.com/watch: "" # mariadb-operator notices a change
  annotations:
    credentials.cozystack.io/format: mysql-native
stringData:
  username: web
---
apiVersion: k8s.mariadb.com/v1alpha1
kind: User
metadata:
  name: web
spec:
  mariaDbRef: { name: shop }
  retryInterval: 2s
  # Not passwordSecretKeyRef: with that, the stored hash itself would be the password.
  passwordHashSecretKeyRef: { name: shop.web.account, key: password }
---
apiVersion: k8s.mariadb.com/v1alpha1
kind: MariaDB
metadata:
  name: shop
spec:
  image: docker.io/library/mariadb:10.11
  storage: { ephemeral: true } # for trying it out: the data goes with the pod
  startupProbe: { initialDelaySeconds: 2, periodSeconds: 2, failureThreshold: 90 }
  readinessProbe: { initialDelaySeconds: 2, periodSeconds: 2 }
