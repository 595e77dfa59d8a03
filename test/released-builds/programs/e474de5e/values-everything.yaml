logins: { enabled: true }
operator: { enabled: true }
ui: { enabled: true }
monitoring: { serviceMonitor: true, alerts: true, dashboard: true, labels: { release: prometheus } }
hostNetwork: true
webhooks: { failurePolicy: Fail, timeoutSeconds: 5, kinds: [Postgres] }
