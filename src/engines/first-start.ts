/** Applications that copy their administrator's password into a database once. Only the key identifies them. */
import { remark } from '../core/finding.ts'
import type { EngineOperator } from './engine.ts'

const READERS = new Map([
  ['HARBOR_ADMIN_PASSWORD', 'Harbor'],
  ['GF_SECURITY_ADMIN_PASSWORD', 'Grafana'],
  // The default of Grafana's chart. Other charts use this key too, so the warning says "if".
  ['admin-password', 'Grafana'],
])

export const firstStart: EngineOperator = {
  groups: /^$/,
  kinds: [],
  references: () => [],
  warnings: ({ key }) => [
    READERS.has(key) &&
      remark(
        `if this is the password of ${READERS.get(key)}'s administrator, it is read at the first start only, and minting or revoking later has no effect`,
        `change it in ${READERS.get(key)}, as examples/any-cluster/README.md shows`,
      ),
  ],
}
