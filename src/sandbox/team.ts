/**
 * The objects of a team. Because no operator runs in the sandbox, they include the Secret that the operator would
 * create.
 */
import { ACCOUNT_SET_LABEL, TEAM_LABEL } from '../core/labels.ts'

const KEY = 'credentials.cozystack.io/'

interface ExampleTeam {
  readonly namespace: string
  readonly set: string
  readonly name: string
  readonly address: string
  /** True by default. */
  readonly requiresReason?: boolean
}

/** A team on PostgreSQL, with `maxTTL: 8h`. */
export const teamSecret = ({
  namespace,
  set,
  name,
  address,
  requiresReason = true,
}: ExampleTeam): object => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: {
    name: `${set}.${name}.account`,
    namespace,
    labels: { [`${KEY}account`]: 'true', [ACCOUNT_SET_LABEL]: set, [TEAM_LABEL]: name },
    annotations: {
      [`${KEY}team-owner`]: `${namespace}/${set}`,
      [`${KEY}team-format`]: 'scram-sha-256',
      [`${KEY}address`]: address,
      [`${KEY}max-ttl`]: '8h',
      ...(requiresReason && { [`${KEY}require-reason`]: 'true' }),
    },
  },
})
