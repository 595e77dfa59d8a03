rbac: { allNamespaces: true }
image: registry.example.org/mintonce:ours
imagePullSecrets: [{ name: registry }]
env:
  {
    MINTONCE_LOG_LEVEL: debug,
    MINTONCE_API_GROUP: credentials.example.org,
    MINTONCE_AUDIENCES: "ours,mintonce",
  }
resources: { requests: { cpu: 200m }, limits: { memory: 512Mi } }
replicas: 3
nodeSelector: { pool: system }
tolerations: [{ key: system, operator: Exists }]
priorityClassName: important
podAnnotations: { example.org/owner: platform }
podLabels: { example.org/tier: control }
affinity:
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      nodeSelectorTerms: [{ matchExpressions: [{ key: example.org/system, operator: Exists }] }]
# Each component adds its own labelSelector.
topologySpreadConstraints: [{ maxSkew: 2, topologyKey: example.org/rack, whenUnsatisfiable: ScheduleAnyway }]
logins:
  replicas: 2
  resources: { limits: { memory: 300Mi } }
  podAnnotations: { example.org/owner: applications }
  podLabels: { example.org/restarts-pods: "true" }
  affinity: &affinity
    nodeAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        nodeSelectorTerms: [{ matchExpressions: [{ key: example.org/controllers, operator: Exists }] }]
  topologySpreadConstraints: [{ maxSkew: 1, topologyKey: example.org/room, whenUnsatisfiable: DoNotSchedule }]
operator:
  replicas: 0
  resources: { limits: { memory: 400Mi } }
  podAnnotations: { example.org/egress: databases }
  podLabels: { example.org/tier: data }
  affinity: *affinity
  topologySpreadConstraints:
    - maxSkew: 3
      topologyKey: example.org/room
      whenUnsatisfiable: ScheduleAnyway
      labelSelector: { matchLabels: { example.org/tier: data } }
