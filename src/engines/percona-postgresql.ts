/** Percona's operator for PostgreSQL. It does not report which password it applied. */

import { remark } from '../core/finding.ts'
import { read } from '../core/shape.ts'
import type { EngineOperator, Reference } from './engine.ts'

const SPEC = { users: [{ name: String, secretName: String }] }
const KEY = 'verifier'
const SET_KEY = `the annotation credentials.cozystack.io/key: ${KEY}`

export const perconaPostgresql: EngineOperator = {
  groups: /^pgv2\.percona\.com$/,
  kinds: ['PerconaPGCluster'],

  // The operator applies only the key `verifier`. It derives that from the key `password` once, and never compares the two.
  references: ({ spec }) =>
    read(SPEC, spec).users.map(({ name, secretName }) => {
      const reference: Reference = {
        field: 'users.secretName',
        name: secretName,
        username: name,
        takes: ['scram-sha-256'],
        advice: `use the format scram-sha-256, and ${SET_KEY}`,
        postgres: {},
      }
      return {
        ...reference,
        examine: ({ account: { key } }) => [
          {
            ...reference,
            problem:
              key !== KEY &&
              remark(`applies only the key ${KEY} and ignores password changes`, `set ${SET_KEY}`),
          },
        ],
      }
    }),
}
