/** The Credentials that a new sandbox lists in the namespace `db`. */
export const QUICK_START_ITEMS = ['orders.analysts', 'orders.web-a', 'orders.web-b', 'orders.web'].map(
  (name) => ({ metadata: { name, namespace: 'db' } }),
)
