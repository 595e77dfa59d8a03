# Two alternating Kafka users, for Strimzi 1.2.0 and the namespace "default". See examples/any-cluster/README.md.
# The Kafka "events" needs the User Operator, and "authentication: { type: scram-sha-512 }" on every listener.
# If authorization is enabled, give both KafkaUsers the same ACLs.
apiVersion: v1
kind: Secret
type: kubernetes.io/basic-auth
metadata:
  name: events.billing-a.account
  labels:
    credentials.cozystack.io/account: "true"
  annotations:
    credentials.cozystack.io/format: plaintext # Strimzi does not accept hashes
    credentials.cozystack.io/deliver-to: default/billing
stringData:
  username: billing-a
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata:
  name: billing-a
  labels:
    strimzi.io/cluster: events
spec:
  authentication:
    type: scram-sha-512
    password:
      valueFrom:
        secretKeyRef: { name: events.billing-a.account, key: password }
---
apiVersion: v1
kind: Secret
type: kubernetes.io/basic-auth
metadata:
  name: events.billing-b.account
  labels:
    credentials.cozystack.io/account: "true"
  annotations:
    credentials.cozystack.io/format: plaintext # Strimzi does not accept hashes
    credentials.cozystack.io/deliver-to: default/billing
stringData:
  username: billing-b
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata:
  name: billing-b
  labels:
    strimzi.io/cluster: events
spec:
  authentication:
    type: scram-sha-512
    password:
      valueFrom:
        secretKeyRef: { name: events.billing-b.account, key: password }
---
apiVersion: delivery.credentials.cozystack.io/v1alpha1
kind: Login
metadata:
  name: billing
spec:
  credentials: { names: [events.billing-a, events.billing-b] }
  settleSeconds: 150 # Strimzi reads the accounts' Secrets only every 2 minutes
  secret:
    name: billing-kafka # not the name of a KafkaUser: Strimzi writes that Secret
    data:
      sasl.jaas.config: org.apache.kafka.common.security.scram.ScramLoginModule required username="{username}" password="{password}";
  rotation: { schedule: "0 3 1 * *" }
