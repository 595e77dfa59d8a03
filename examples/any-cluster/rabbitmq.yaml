# For the RabbitMQ Messaging Topology Operator 1.20 or later, and a RabbitmqCluster named "queue".
# CI applies this Secret to a real RabbitMQ server in the same way as the operator source code (1.20.1). The operator
# itself has not been tested.
# The operator watches the Secret and applies changes within seconds. The default settleSeconds of a Login is enough.
# Until a password is minted, it reports an error and does not create the user. Revoking does not close open
# connections.
apiVersion: v1
kind: Secret
type: Opaque
metadata:
  name: queue.orders.account
  labels:
    credentials.cozystack.io/account: "true"
    rabbitmq.com/topology-operator: "true" # the operator ignores Secrets without this label
  annotations:
    credentials.cozystack.io/format: rabbitmq-sha512
    # Do not use the key `password`, which would treat the stored hash as the password.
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
