apiVersion: v1
kind: Secret
type: kubernetes.io/basic-auth
metadata:
  name: shop.web.account
  labels:
    credentials.cozystack.io/account: "true"
    k8s.mariadb.com/watch: "" # makes mariadb-operator watch for changes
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
  # Do not use passwordSecretKeyRef, which would treat the stored hash as the password.
  passwordHashSecretKeyRef: { name: shop.web.account, key: password }
---
apiVersion: k8s.mariadb.com/v1alpha1
kind: MariaDB
metadata:
  name: shop
spec:
  image: docker.io/library/mariadb:10.11
  storage: { ephemeral: true } # for evaluation only: the data is deleted with the pod
  startupProbe: { initialDelaySeconds: 2, periodSeconds: 2, failureThreshold: 90 }
  readinessProbe: { initialDelaySeconds: 2, periodSeconds: 2 }
