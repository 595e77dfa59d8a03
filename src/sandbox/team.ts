/** The objects of a team. No operator runs in the sandbox, so it gets the Secret that the operator would make. */
const KEY = 'credentials.cozystack.io/'

interface ExampleTeam {
  readonly namespace: string
  readonly set: string
  readonly name: string
  readonly address: string
}

/** A team on PostgreSQL, with `maxTTL: 8h` and `requireReason: true`. */
export const teamSecret = ({ namespace, set, name, address }: ExampleTeam): object => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: {
    name: `${set}.${name}.account`,
    namespace,
    labels: { [`${KEY}account`]: 'true', [`delivery.${KEY}account-set`]: set, [`${KEY}team`]: name },
    annotations: {
      [`${KEY}team-owner`]: `${namespace}/${set}`,
      [`${KEY}team-format`]: 'scram-sha-256',
      [`${KEY}address`]: address,
      [`${KEY}max-ttl`]: '8h',
      [`${KEY}require-reason`]: 'true',
    },
  },
})
