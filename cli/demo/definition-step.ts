/** Mints the password of an account that an ApplicationDefinition declares. */
import { createClient } from '../../src/client/client.ts'
import type { Target } from '../../src/credentials/account.ts'
import { exampleAccount } from '../sandbox/example.ts'
import { checkVerifier, type DemoStep, type Problem, type Stage, showStored, unexpected } from './story.ts'
import { withTranscript } from './transcript.ts'

const DECLARATION = `# In the ApplicationDefinition "postgres":
credentials:
  format: { name: scram-sha-256 }
  accounts:
    - { kind: ValuesMap, path: users }

# In the HelmRelease "postgres-orders":
values:
  users: { web: {}, report: {} }
`

export const definitionStep = (stage: Stage): DemoStep => ({
  title: 'An ApplicationDefinition declares an account. Jane mints its password with one HTTP request.',
  proves: 'only the response has the password, and the Secret stores a verifier that matches it',
  run: () => {
    stage.print(DECLARATION)
    return mintAndVerify(stage, exampleAccount)
  },
})

/** Mints as Jane, and shows the verifier that was stored. */
export async function mintAndVerify(stage: Stage, account: Target): Promise<Problem> {
  const { baseUrl, fetch, print } = stage
  const client = createClient({ baseUrl, token: 'tenant-admin', fetch: withTranscript(fetch, print, 'jane') })
  const minted = await client.mint(account)
  if (!minted.ok) return unexpected(minted)
  return checkVerifier(await showStored(stage, account), minted.value.status.password)
}
