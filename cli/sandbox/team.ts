/** The Secret of an example team. The operator would create it, but no real operator runs for these examples. */
import { ACCOUNT_SET_LABEL, TEAM_LABEL } from '../../src/core/labels.ts'

const KEY = 'credentials.cozystack.io/'

interface ExampleTeam {
  readonly namespace: string
  readonly set: string
  readonly name: string
  readonly address: string
  /** Whether minting requires a reason. True by default. */
  readonly requiresReason?: boolean
}

/** Returns the Secret of a team on PostgreSQL, with `maxTTL: 8h`. */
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
