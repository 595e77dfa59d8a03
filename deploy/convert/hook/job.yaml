# A problem with a single release does not fail the hook. Exit code 1 indicates a fleet-wide problem, such as an
# unreachable API server, and is retried. Exit code 2 indicates a usage error and is not retried.
apiVersion: batch/v1
kind: Job
metadata:
  name: mintonce-convert-hook
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: convert-hook
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: "0"
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  backoffLimit: 4
  activeDeadlineSeconds: 3600
  podFailurePolicy:
    rules:
      - action: Ignore
        onPodConditions:
          - type: DisruptionTarget
      - action: FailJob
        onExitCodes:
          containerName: mintonce
          operator: In
          values: [2]
  template:
    metadata:
      labels:
        app.kubernetes.io/name: mintonce
        app.kubernetes.io/component: convert-hook
    spec:
      serviceAccountName: mintonce-convert-hook
      restartPolicy: Never
      # Service links would add MINTONCE_… variables that look like settings.
      enableServiceLinks: false
      # Allows an in-flight request to finish.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: mintonce
          image: ghcr.io/mintonce/mintonce
          command:
            - node
            - dist/cli.js
            - convert
            - hook
            - --platform-namespace=mintonce
            - --definitions=/etc/mintonce/definitions/definitions.yaml
          env:
            # Listing a page of 500 releases takes longer than reading a single object.
            - name: MINTONCE_KUBE_TIMEOUT_SECONDS
              value: "9"
            - name: MINTONCE_LOG_LEVEL
              value: info
          resources:
            requests:
              cpu: 100m
              memory: 128Mi
            # The job keeps every release of the converted kinds in memory.
            limits:
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
            readOnlyRootFilesystem: true
          volumeMounts:
            - name: definitions
              mountPath: /etc/mintonce/definitions
              readOnly: true
      volumes:
        - name: definitions
          configMap:
            name: mintonce-convert-definitions
---
# Denies all ingress. The pod only calls the Kubernetes API.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: mintonce-convert-hook
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: convert-hook
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: "-5"
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: mintonce
      app.kubernetes.io/component: convert-hook
  policyTypes: [Ingress, Egress]
  egress:
    - ports:
        - protocol: TCP
          port: 443
        - protocol: TCP
          port: 6443
        - protocol: TCP
          port: 8443
        - protocol: TCP
          port: 16443
    - to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: kube-system
        - ipBlock:
            cidr: 169.254.20.10/32
      ports:
        - protocol: UDP
          port: 53
        - protocol: TCP
          port: 53
    # OpenShift's DNS.
    - to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: openshift-dns
      ports:
        - protocol: UDP
          port: 5353
        - protocol: TCP
          port: 5353
