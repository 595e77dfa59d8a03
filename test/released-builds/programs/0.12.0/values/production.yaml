rbac: { namespaces: [db, billing] }
logins: { enabled: true, namespaces: [shop, reports], accountNamespaces: [db] }
operator:
  enabled: true
  namespaces: [db, billing]
  rotateAdmin:
    - { namespace: db, accountSet: orders, adminSecret: orders-admin }
    - namespace: billing
      accountSet: invoices
      adminSecret: invoices-admin
      caSecret: invoices-ca
      schedule: "0 9 * * 1"
      allowSuperuser: true
ui: { enabled: true }
monitoring:
  serviceMonitor: true
  alerts: true
  dashboard: true
  labels: { release: prometheus }
  namespaces: [observability]
