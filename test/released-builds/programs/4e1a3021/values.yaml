# The chart has no new value. These render the manifests that have changed.
operator: { enabled: true }
monitoring: { alerts: true }
