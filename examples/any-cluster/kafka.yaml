# One Kafka user for a person, with Strimzi 1.2.0, which takes no hash. For an application, take rotating/kafka.yaml.
# The Kafka "events" needs the User Operator, and "authentication: { type: scram-sha-512 }" on every listener:
# a listener without authentication lets everybody in.
# Strimzi does not watch this Secret, but reads it every 2 minutes. To apply a mint or revoke at once,
# change any annotation of the KafkaUser. A paused KafkaUser ignores every mint and revoke.
# Until the first mint, the KafkaUser is not ready and has no password. Open connections outlive a revoke.
apiVersion: v1
kind: Secret
type: kubernetes.io/basic-auth
metadata:
  name: events.orders.account
  labels:
    credentials.cozystack.io/account: "true"
  annotations:
    credentials.cozystack.io/format: plaintext
stringData:
  username: orders
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata:
  name: orders # the username. Strimzi copies the password into a Secret with this name
  labels:
    strimzi.io/cluster: events
spec:
  authentication:
    type: scram-sha-512
    password:
      valueFrom:
        secretKeyRef: { name: events.orders.account, key: password }
