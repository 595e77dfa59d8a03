/** RabbitMQ's Messaging Topology Operator 1.20. It does not report which password it applied. */
import { type Maybe, prefix, type Remark, remark } from '../core/finding.ts'
import { own } from '../core/json.ts'
import { NAMED, read } from '../core/shape.ts'
import type { DeclaredSecret, EngineOperator } from './engine.ts'

const OPERATOR = "RabbitMQ's topology operator"
const LABEL = 'rabbitmq.com/topology-operator'
const FORMAT = 'rabbitmq-sha512'
const HASH_KEY = 'passwordHash'
const ANNOTATION = 'the annotation credentials.cozystack.io/key'

export const rabbitmq: EngineOperator = {
  groups: /^rabbitmq\.com$/,
  kinds: ['User'],
  watches: { operator: OPERATOR, label: LABEL, needsTrue: true, format: FORMAT },

  warnings(account) {
    const problem = own(account.secret.metadata.labels, LABEL) !== undefined && findKeyProblem(account)
    return [problem && prefix(`a User of ${OPERATOR}`, problem)]
  },

  references({ spec }) {
    const { name } = read({ importCredentialsSecret: NAMED }, spec).importCredentialsSecret
    const reference = { field: 'importCredentialsSecret', name, takes: [FORMAT, 'plaintext'] }
    return [{ ...reference, examine: ({ account }) => [{ ...reference, problem: findProblem(account) }] }]
  },
}

const findProblem = (account: DeclaredSecret): Maybe<Remark> =>
  findKeyProblem(account) ||
  (!own(account.secret.data, 'username') && remark('needs the key username in the Secret'))

/**
 * Returns a problem if the operator would not read the value correctly from its key. It reads `passwordHash` if that
 * key exists, even if it is empty. Otherwise it reads `password`.
 */
function findKeyProblem({ secret, format, key }: DeclaredSecret): Maybe<Remark> {
  if (format === FORMAT)
    return (
      key !== HASH_KEY &&
      remark(
        `${key === 'password' ? 'takes a hash under the key password for the password itself' : `ignores the key ${key}`}`,
        `set ${ANNOTATION}: ${HASH_KEY}`,
      )
    )
  if (key !== 'password') return remark('reads plaintext only from the key password', `remove ${ANNOTATION}`)
  return (
    own(secret.data, HASH_KEY) !== undefined &&
    remark(`ignores all password changes while the Secret has the key ${HASH_KEY}`, 'remove that key')
  )
}
