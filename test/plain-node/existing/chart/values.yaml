database:
  host: shop-postgresql.db.svc.cluster.local
  name: ""
  username: ""
  password: ""
# The hook migrates the database up to this migration.
migration: "0001"
