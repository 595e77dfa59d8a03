image: docker.io/clickhouse/clickhouse-server:25.8
size: 1Gi
# One key for each user, such as web: {}
users: {}
# The users' verifiers. Flux fills this in from the account Secrets, which mintonce adds to the release's valuesFrom.
_accounts: {}
