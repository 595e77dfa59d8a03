image: ghcr.io/cloudnative-pg/postgresql:15-minimal-trixie
size: 1Gi
# One key for each user, such as web: {}
users: {}
