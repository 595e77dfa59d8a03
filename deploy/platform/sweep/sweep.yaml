# Keeps account Secrets in sync with their applications if the mint service misses a change. See
# docs/platform/installing-on-a-platform.md for when to suspend it.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: mintonce-sweep
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: sweep
spec:
  schedule: "*/5 * * * *"
  # Concurrent sweeps are safe, but wasteful.
  concurrencyPolicy: Forbid
  # A missed run is skipped: the next one does the same work.
  startingDeadlineSeconds: 120
  successfulJobsHistoryLimit: 1
  failedJobsHistoryLimit: 3
  jobTemplate:
    metadata:
      labels:
        app.kubernetes.io/name: mintonce
        app.kubernetes.io/component: sweep
    spec:
      backoffLimit: 0
      activeDeadlineSeconds: 900
      template:
        metadata:
          labels:
            app.kubernetes.io/name: mintonce
            app.kubernetes.io/component: sweep
        spec:
          serviceAccountName: mintonce
          restartPolicy: Never
          # Service links would add MINTONCE_… variables that look like settings.
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            seccompProfile:
              type: RuntimeDefault
          containers:
            - name: mintonce
              image: ghcr.io/mintonce/mintonce
              command: [node, dist/cli.js, sweep]
              env:
                # Listing a page of 500 releases takes longer than reading a single object.
                - name: MINTONCE_KUBE_TIMEOUT_SECONDS
                  value: "9"
                - name: MINTONCE_LOG_LEVEL
                  value: info
              resources:
                requests:
                  cpu: 50m
                  memory: 96Mi
                # The job keeps the account Secrets of the cluster and one page of releases in memory.
                limits:
                  memory: 512Mi
              securityContext:
                allowPrivilegeEscalation: false
                capabilities:
                  drop: [ALL]
                readOnlyRootFilesystem: true
---
# Denies all ingress. The pod only calls the Kubernetes API.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: mintonce-sweep
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
    app.kubernetes.io/component: sweep
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: mintonce
      app.kubernetes.io/component: sweep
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
