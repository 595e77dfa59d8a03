# One Kafka user for a person, with Strimzi 1.2.0, which does not accept hashes. For an application, use
# rotating/kafka.yaml.
# The Kafka "events" needs the User Operator, and "authentication: { type: scram-sha-512 }" on every listener:
# a listener without authentication accepts any client.
# Strimzi does not watch this Secret, but reads it every 2 minutes. To apply a new password or a revocation immediately,
# change any annotation on the KafkaUser. A paused KafkaUser ignores both.
# Until a password is minted, the KafkaUser is not ready and has no password. Revoking does not close open connections.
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
