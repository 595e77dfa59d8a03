# Forwards people's tunnels to one database outside the cluster. See docs/databases/managed-services.md.
apiVersion: v1
kind: ConfigMap
metadata: { name: orders-relay, namespace: db }
data:
  haproxy.cfg: |
    global
      maxconn 200
      log stdout format raw daemon

    # Resolves the hostname continuously, because a failover changes its address.
    resolvers cluster
      parse-resolv-conf

    listen database
      mode tcp
      # A tunnel arrives on the loopback address, which no other pod can reach.
      bind 127.0.0.1:5432
      log global
      option tcplog
      option srvtcpka
      timeout connect 10s
      timeout client 12h
      timeout server 12h
      # There is no health check, because MySQL blocks a host that connects repeatedly without logging in.
      server database orders.db.example.org:5432 resolvers cluster resolve-prefer ipv4 init-addr libc,none
---
# A StatefulSet gives the pod a fixed name, which a Role can list.
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: orders-relay, namespace: db }
spec:
  serviceName: orders-relay
  selector:
    matchLabels: { app: orders-relay }
  template:
    metadata:
      labels: { app: orders-relay }
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 99
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: haproxy
          image: docker.io/library/haproxy:3.2
          command: [haproxy, -W, -db, -f, /etc/relay/haproxy.cfg]
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          resources:
            requests: { cpu: 10m, memory: 32Mi }
            limits: { memory: 128Mi }
          volumeMounts:
            - { name: config, mountPath: /etc/relay, readOnly: true }
      volumes:
        - name: config
          configMap: { name: orders-relay }
---
# kubectl mint reads this Service to find the pod.
apiVersion: v1
kind: Service
metadata: { name: orders-relay, namespace: db }
spec:
  clusterIP: None
  selector: { app: orders-relay }
  ports:
    - { name: database, port: 5432 }
---
# Denies all ingress, which does not affect tunnels. Allows egress only to the database and to DNS.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: orders-relay, namespace: db }
spec:
  podSelector:
    matchLabels: { app: orders-relay }
  policyTypes: [Ingress, Egress]
  egress:
    - to:
        - ipBlock: { cidr: 10.20.0.0/16 } # the database's subnets
      ports:
        - { protocol: TCP, port: 5432 }
    - ports:
        - { protocol: UDP, port: 53 }
        - { protocol: TCP, port: 53 }
