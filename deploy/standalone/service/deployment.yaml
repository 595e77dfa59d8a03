apiVersion: apps/v1
kind: Deployment
metadata:
  name: mintonce-apiserver
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: apiserver
spec:
  # If no pod is ready, API discovery is incomplete and namespaces cannot be deleted.
  replicas: 2
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: mintonce
      app.kubernetes.io/component: apiserver
  template:
    metadata:
      labels:
        app.kubernetes.io/name: mintonce
        app.kubernetes.io/component: apiserver
    spec:
      serviceAccountName: mintonce
      # Service links would add MINTONCE_… variables that look like settings.
      enableServiceLinks: false
      # Allows for the drain period, the request timeout, and five more seconds after which the process exits.
      terminationGracePeriodSeconds: 35
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: &pods
            matchLabels:
              app.kubernetes.io/name: mintonce
              app.kubernetes.io/component: apiserver
          matchLabelKeys: [pod-template-hash]
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: *pods
          matchLabelKeys: [pod-template-hash]
      # The user and group are not set here: the image specifies them, and OpenShift assigns its own.
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: mintonce
          image: ghcr.io/mintonce/mintonce
          ports:
            - name: https
              containerPort: 8443
            - name: metrics
              containerPort: 9090
          env:
            - name: PORT
              value: "8443"
            # ../certificates or deploy/apiserver mounts a volume here.
            - name: MINTONCE_TLS_CERT_FILE
              value: /etc/mintonce/tls/tls.crt
            - name: MINTONCE_TLS_KEY_FILE
              value: /etc/mintonce/tls/tls.key
            - name: MINTONCE_FRONT_PROXY
              value: "on"
            - name: MINTONCE_API_GROUP
              value: credentials.cozystack.io
            - name: MINTONCE_AUDIENCES
              value: mintonce
            - name: MINTONCE_DEADLINE_SECONDS
              value: "20"
            - name: MINTONCE_KUBE_TIMEOUT_SECONDS
              value: "5"
            # Longer than the default: a node may still route to a terminating pod for a few seconds.
            - name: MINTONCE_DRAIN_SECONDS
              value: "5"
            - name: MINTONCE_METRICS_PORT
              value: "9090"
            - name: MINTONCE_LOG_LEVEL
              value: info
          startupProbe:
            httpGet: &livez
              path: /livez
              port: https
              scheme: HTTPS
            periodSeconds: 1
            timeoutSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: *livez
            periodSeconds: 10
            timeoutSeconds: 3
            failureThreshold: 3
          # The probe calls the Kubernetes API, which can take up to MINTONCE_KUBE_TIMEOUT_SECONDS.
          readinessProbe:
            httpGet:
              path: /readyz
              port: https
              scheme: HTTPS
            periodSeconds: 10
            timeoutSeconds: 6
            failureThreshold: 2
          resources:
            requests:
              cpu: 50m
              memory: 96Mi
            # No CPU limit: minting uses short bursts of CPU, and throttling would only add latency.
            limits:
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
            readOnlyRootFilesystem: true
