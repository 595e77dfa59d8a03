/** ingress-nginx. It does not report a status. */

import { remark } from '../core/finding.ts'
import { read } from '../core/shape.ts'
import type { EngineOperator } from './engine.ts'

const PREFIX = 'nginx.ingress.kubernetes.io'

export const ingressNginx: EngineOperator = {
  groups: /^networking\.k8s\.io$/,
  kinds: ['Ingress'],

  references({ metadata }) {
    const { annotations } = read({ annotations: Object }, metadata)
    const setting = (name: string) => read(String, annotations[`${PREFIX}/${name}`])
    const [name = '', namespace] = setting('auth-secret').split('/').reverse()
    const reference = { field: `${PREFIX}/auth-secret`, name, namespace }
    const findProblem = (key: string) =>
      (setting('auth-type') !== 'basic' && remark(`needs the annotation ${PREFIX}/auth-type: basic`)) ||
      (setting('auth-secret-type') === 'auth-map' &&
        remark('takes each key for a username', `remove the annotation ${PREFIX}/auth-secret-type`)) ||
      (key !== 'auth' &&
        remark(
          'reads the key auth',
          'give the Secret the annotation credentials.cozystack.io/htpasswd-key: auth',
        ))
    return [{ ...reference, examine: ({ account }) => [{ ...reference, problem: findProblem(account.key) }] }]
  },
}
