# WordPress, as it ran before mintonce.
apiVersion: v1
kind: Namespace
metadata: { name: shop }
---
apiVersion: v1
kind: Secret
metadata: { name: blog, namespace: shop }
stringData:
  password: wordpress-by-hand
---
apiVersion: v1
kind: Service
metadata: { name: blog, namespace: shop }
spec:
  selector: { app: blog }
  ports:
    - port: 80
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: blog, namespace: shop }
spec:
  selector:
    matchLabels: { app: blog }
  template:
    metadata:
      labels: { app: blog }
    spec:
      containers:
        - name: wordpress
          image: docker.io/library/wordpress:7
          env:
            - { name: WORDPRESS_DB_HOST, value: "blog-mariadb.db:3306" }
            - { name: WORDPRESS_DB_NAME, value: wordpress }
            - { name: WORDPRESS_DB_USER, value: wordpress }
            - name: WORDPRESS_DB_PASSWORD
              valueFrom:
                secretKeyRef: { name: blog, key: password }
          readinessProbe:
            httpGet: { path: /wp-login.php, port: 80 }
            periodSeconds: 3
            timeoutSeconds: 30
          # An old pod keeps answering until the Service has stopped sending it requests.
          lifecycle:
            preStop:
              sleep: { seconds: 15 }
