hostNetwork: true
env: { MINTONCE_METRICS_PORT: "9191" }
networkPolicy: false
rbac: { allNamespaces: false, engines: false }
logins: { enabled: false }
operator: { enabled: false }
