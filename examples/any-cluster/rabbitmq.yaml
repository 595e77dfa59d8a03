# For RabbitMQ's Messaging Topology Operator 1.20 or newer, and a RabbitmqCluster named "queue".
# CI sends this Secret to a real RabbitMQ as the operator's source (1.20.1) does. The operator itself was not run.
# The operator watches the Secret, so a change takes seconds: a Login's default settleSeconds is enough.
# Until the first mint, it reports an error and creates no user. Open connections outlive a revoke.
apiVersion: v1
kind: Secret
type: Opaque
metadata:
  name: queue.orders.account
  labels:
    credentials.cozystack.io/account: "true"
    rabbitmq.com/topology-operator: "true" # the operator sees no other Secrets
  annotations:
    credentials.cozystack.io/format: rabbitmq-sha512
    # Under the key password, the stored hash itself would be the password.
    credentials.cozystack.io/key: passwordHash
stringData:
  username: orders
---
apiVersion: rabbitmq.com/v1beta1
kind: User
metadata:
  name: orders
spec:
  rabbitmqClusterReference: { name: queue }
  importCredentialsSecret: { name: queue.orders.account }
---
apiVersion: rabbitmq.com/v1beta1
kind: Permission
metadata:
  name: orders
spec:
  rabbitmqClusterReference: { name: queue }
  userReference: { name: orders }
  vhost: /
  permissions: { configure: ".*", write: ".*", read: ".*" }
