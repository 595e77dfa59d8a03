image: ghcr.io/cloudnative-pg/postgresql:15-minimal-trixie
size: 1Gi
# One key for each user, such as web: {}
users: {}
# Each user is a DatabaseRole, which needs CloudNativePG 1.30. With an older version, set this to true: the users are
# then listed in the Cluster's `managed.roles`. Do not change it on a release that has users, because that drops them.
managedRoles: false
