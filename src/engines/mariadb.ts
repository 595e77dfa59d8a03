/** mariadb-operator 0.38 to 26.6. */

import { remark } from '../core/finding.ts'
import { NAMED, oncePerList, oncePerObject, read, SECRET_KEY, type Shaped } from '../core/shape.ts'
import {
  clientWithFixedUsername,
  type Engine,
  judgeSpec,
  pending,
  type Reference,
  reportsFailure,
  unknown,
} from './engine.ts'
import { indexBy } from './lookup.ts'

const USERS = { apiVersion: 'k8s.mariadb.com/v1alpha1', kind: 'User', plural: 'users' }
const FORMAT = 'mysql-native'
const RESERVED = ['root', 'repl', 'mariadb.sys']

const PLAIN = { passwordSecretKeyRef: SECRET_KEY }
const PASSWORDS = {
  ...PLAIN,
  passwordHashSecretKeyRef: SECRET_KEY,
  passwordPlugin: { pluginArgSecretKeyRef: SECRET_KEY },
}
const USER = {
  metadata: { ...NAMED, namespace: String },
  spec: { ...PASSWORDS, name: String, maxUserConnections: Number },
  status: { conditions: [{ type: String, status: String, message: String }] },
}
const AGENT = { basicAuth: PLAIN }
const MAX_SCALE = { auth: Object }
const MARIADB = {
  ...PASSWORDS,
  username: String,
  rootPasswordSecretKeyRef: SECRET_KEY,
  metrics: PLAIN,
  galera: { agent: AGENT, replPasswordSecretKeyRef: SECRET_KEY },
  replication: { agent: AGENT, replica: { replPasswordSecretKeyRef: SECRET_KEY } },
  maxScale: MAX_SCALE,
}

/**
 * Matches the error about a missing password. The Secret has one by now, so the error dates from before it was first
 * minted.
 */
const OUTDATED = /error reading user password.* not found/

export const mariadb: Engine = {
  name: 'mariadb',
  groups: /^k8s\.mariadb\.com$/,
  kinds: ['User', 'MariaDB', 'MaxScale', 'Connection', 'SqlJob', 'ExternalMariaDB'],
  watches: { operator: 'mariadb-operator', label: 'k8s.mariadb.com/watch', format: FORMAT },

  references(object) {
    if (object.kind === 'User') return readUser(object).references
    if (object.kind === 'MariaDB') return serverReferences(read(MARIADB, object.spec))
    if (object.kind === 'MaxScale') return maxScaleReferences('auth', read(MAX_SCALE, object.spec))
    return [clientWithFixedUsername('passwordSecretKeyRef', read(PLAIN, object.spec).passwordSecretKeyRef)]
  },

  // The operator does not report which value it applied, so only failures can be detected. Their timestamp stays the
  // same when one failure follows another.
  judge: async (stored, { list }) =>
    indexUsers(await list(USERS))(stored.secretName, undefined).flatMap(({ who, references, error }) => {
      const reference = references.find(({ name }) => name === stored.secretName)
      if (!reference) return []
      const failure = judgeSpec(who, reference, stored)
      if (failure) return failure
      if (error) return OUTDATED.test(error) ? pending(who) : reportsFailure(who, error, stored)
      return unknown('NotReported', `mariadb-operator does not report which password ${who} has`)
    }),
}

const indexUsers = oncePerList((users) =>
  indexBy(users.map(readUser), ({ references }) => new Set(references.map(({ name }) => name))),
)

const readUser = oncePerObject((object) => {
  const { metadata, spec, status } = read(USER, object)
  const username = spec.name || metadata.name
  const ready = status.conditions.find(({ type }) => type === 'Ready')
  const warning = RESERVED.includes(username)
    ? remark(`is for "${username}", which MariaDB or its operator uses`, 'choose another name')
    : (spec.maxUserConnections ?? 0) < 0 &&
      remark('is for a user with a negative maxUserConnections, which lets only administrators log in')
  return {
    who: `User ${metadata.name}`,
    namespace: metadata.namespace,
    references: userReferences(spec, username).map((reference) => ({ ...reference, warning })),
    error: ready?.status === 'False' && (ready.message || 'not ready'),
  }
})

const plain = (field: string, secret: Shaped<typeof SECRET_KEY>): Reference => ({
  field,
  ...secret,
  takes: ['plaintext'],
})

const userReferences = (spec: Shaped<typeof PASSWORDS>, username: string): readonly Reference[] => [
  { field: 'passwordHashSecretKeyRef', ...spec.passwordHashSecretKeyRef, username, takes: [FORMAT] },
  {
    ...plain('passwordSecretKeyRef', spec.passwordSecretKeyRef),
    username,
    advice: 'use passwordHashSecretKeyRef',
  },
  // The format depends on the plugin, whose name is in another Secret.
  { field: 'passwordPlugin.pluginArgSecretKeyRef', ...spec.passwordPlugin.pluginArgSecretKeyRef, username },
]

const serverReferences = ({ galera, replication, ...spec }: Shaped<typeof MARIADB>): readonly Reference[] => [
  ...userReferences(spec, spec.username),
  {
    ...plain('rootPasswordSecretKeyRef', spec.rootPasswordSecretKeyRef),
    advice: 'use passwordHashSecretKeyRef of a User for an administrator, and leave root to the operator',
    warning: remark(
      'is not watched before mariadb-operator 26.6: minting or revoking later can lock the operator out and leave the old password working',
    ),
  },
  plain('metrics.passwordSecretKeyRef', spec.metrics.passwordSecretKeyRef),
  plain('galera.replPasswordSecretKeyRef', galera.replPasswordSecretKeyRef),
  plain('galera.agent.basicAuth.passwordSecretKeyRef', galera.agent.basicAuth.passwordSecretKeyRef),
  plain('replication.replica.replPasswordSecretKeyRef', replication.replica.replPasswordSecretKeyRef),
  plain('replication.agent.basicAuth.passwordSecretKeyRef', replication.agent.basicAuth.passwordSecretKeyRef),
  ...maxScaleReferences('maxScale.auth', spec.maxScale),
]

const maxScaleReferences = (path: string, { auth }: Shaped<typeof MAX_SCALE>): readonly Reference[] =>
  Object.entries(auth)
    .filter(([field]) => field.endsWith('PasswordSecretKeyRef'))
    .map(([field, secret]) => plain(`${path}.${field}`, read(SECRET_KEY, secret)))
