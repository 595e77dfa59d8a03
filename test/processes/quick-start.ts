/** The Credentials that a new sandbox lists in the namespace `db`. */
export const QUICK_START_ITEMS = ['orders.analysts', 'orders.web-a', 'orders.web-b', 'orders.web'].map(
  (name) => ({ metadata: { name, namespace: 'db' } }),
)

/** Those in the namespace `tenant-acme`, which the commands in the banner use. */
export const TENANT_ITEMS = [
  'clickhouse-events.etl',
  'mariadb-shop.app',
  'orders.web',
  'postgres-orders.report',
  'postgres-orders.web',
  'redis-cache.default',
].map((name) => ({ metadata: { name, namespace: 'tenant-acme' } }))
