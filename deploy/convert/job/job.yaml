# Exit code 1 means that some releases are not converted yet, or that the fleet could not be read. Investigate before
# you run the job again. If the pod is killed, its replacement resumes the work.
apiVersion: batch/v1
kind: Job
metadata:
  name: mintonce-convert-job
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: convert-job
spec:
  backoffLimit: 4
  activeDeadlineSeconds: 43200
  podFailurePolicy:
    rules:
      - action: Ignore
        onPodConditions:
          - type: DisruptionTarget
      - action: FailJob
        onExitCodes:
          containerName: mintonce
          operator: In
          values: [1, 2]
  template:
    metadata:
      labels:
        app.kubernetes.io/name: mintonce
        app.kubernetes.io/component: convert-job
    spec:
      serviceAccountName: mintonce-convert-job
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
            - job
            - --platform-namespace=mintonce
            - --definitions=/etc/mintonce/definitions/definitions.yaml
            - --deadline=1800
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
  name: mintonce-convert-job
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: convert-job
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: mintonce
      app.kubernetes.io/component: convert-job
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
