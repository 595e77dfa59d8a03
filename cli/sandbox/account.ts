/** The account Secrets of the sandbox's examples. */
import { ACCOUNT_SET_LABEL } from '../../src/core/labels.ts'

const KEY = 'credentials.cozystack.io/'

interface ExampleAccount {
  readonly namespace: string
  readonly server: string
  readonly username: string
  /** Whether an AccountSet with the name of the server manages the account. */
  readonly isManaged: boolean
  /** The annotations, with names that omit the prefix `credentials.cozystack.io/`. */
  readonly annotations: Readonly<Record<string, string>>
}

export const accountSecret = ({ namespace, server, username, isManaged, annotations }: ExampleAccount) => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: {
    name: `${server}.${username}.account`,
    namespace,
    labels: { [`${KEY}account`]: 'true', ...(isManaged && { [ACCOUNT_SET_LABEL]: server }) },
    annotations: Object.fromEntries(
      Object.entries(annotations).map(([name, value]) => [`${KEY}${name}`, value]),
    ),
  },
  stringData: { username },
})
