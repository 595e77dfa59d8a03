/** Demonstrates the HTTP API with a self-declared Secret, and then with an application on a platform. */
import { stringify } from 'yaml'
import { createClient } from '../../src/client/client.ts'
import { exampleSecret, orderedRelease } from '../sandbox/example.ts'
import { mintAndVerify } from './definition-step.ts'
import {
  check,
  checkRejection,
  checkRevoked,
  checkVerifier,
  type DemoStep,
  hasOrigin,
  KUBE,
  PASSWORD,
  type Problem,
  type Stage,
  type Story,
  showStored,
} from './story.ts'
import { readable, withTranscript } from './transcript.ts'

const LEDGER = { namespace: 'tenant-acme', release: 'postgres-ledger' } as const
const WEB = { namespace: LEDGER.namespace, name: 'orders.web' } as const
const LEDGER_WEB = { namespace: LEDGER.namespace, name: `${LEDGER.release}.web` } as const
const PIPELINE = 'system:serviceaccount:tenant-acme:pipeline'

export const platformStory: Story = { objects: [], users: [], stepsOn }

function stepsOn(stage: Stage): readonly DemoStep[] {
  const { baseUrl, fetch, admin, print } = stage
  const as = (token: string) => createClient({ baseUrl, token, fetch: withTranscript(fetch, print) })
  const seen = { passwords: [] as string[], resourceVersion: '' }

  async function mintAs(token: string): Promise<Problem> {
    const minted = await as(token).mint(WEB)
    const isNew = (password: string) => PASSWORD.test(password) && !seen.passwords.includes(password)
    const problem = check(minted, ({ status }) => isNew(status.password))
    if (minted.ok) seen.passwords.push(minted.value.status.password)
    return problem
  }

  return [
    {
      title: 'A Secret declares the PostgreSQL user "web": a label, an annotation, and no password.',
      proves: 'it is the credential orders.web, and nobody has its password',
      run: async () => {
        print(stringify(exampleSecret))
        return check(await as('tenant-admin').get(WEB), hasOrigin('NotIssued'))
      },
    },
    {
      title: 'Jane, an administrator of the namespace, mints its password.',
      proves: 'this response is the only one that shows the password',
      run: () => mintAs('tenant-admin'),
    },
    {
      title: 'She reads the credential: who got a password and when, and no password.',
      proves: 'the record names her, and the password is gone',
      run: async () => {
        const read = await as('tenant-admin').get(WEB)
        seen.resourceVersion = read.ok ? read.value.metadata.resourceVersion : ''
        const leaks = seen.passwords.some((password) => JSON.stringify(read).includes(password))
        return leaks ? 'the response contains the password' : check(read, hasOrigin('Minted'))
      },
    },
    {
      title: 'What the cluster holds, checked as PostgreSQL would.',
      proves: 'it accepts the password, rejects another, and is not the password',
      run: async () => checkVerifier(await showStored(stage, WEB), seen.passwords[0] ?? ''),
    },
    {
      title: 'A pipeline with a ServiceAccount token mints for the same user: that replaces the password.',
      proves: 'another password',
      run: () => mintAs('pipeline'),
    },
    {
      title: 'Jane mints once more, on condition that nothing changed since she read the credential.',
      proves: 'nothing was written, and she learns who was faster',
      run: async () => {
        const answer = await as('tenant-admin').mint(WEB, {
          preconditions: { resourceVersion: seen.resourceVersion },
        })
        return checkRejection(answer, 409, PIPELINE)
      },
    },
    {
      title: 'Victor may view, and tries to mint.',
      proves: 'RBAC decides',
      run: async () => checkRejection(await as('tenant-viewer').mint(WEB), 403, 'victor@example.org'),
    },
    {
      title: 'Jane revokes: the password becomes one that nobody has seen.',
      proves: 'the response contains no password',
      run: async () => check(await as('tenant-admin').revoke(WEB), ({ status }) => !('password' in status)),
    },
    {
      title: 'What the cluster holds now.',
      proves: 'it rejects every password that was issued',
      run: async () => checkRevoked(await showStored(stage, WEB), seen.passwords),
    },
    {
      title:
        'On a platform nobody writes the Secret. Jane orders a Postgres with a user "web": a HelmRelease.',
      proves: 'the cluster has it; nothing of it is deployed yet',
      run: async () => {
        const body = JSON.stringify(orderedRelease())
        print(`${readable(body)}\n`)
        const url = `${KUBE}/apis/helm.toolkit.fluxcd.io/v2/namespaces/${LEDGER.namespace}/helmreleases`
        const headers = { 'Content-Type': 'application/json' }
        const response = await admin(new Request(url, { method: 'POST', headers, body }))
        return response.ok ? undefined : 'the cluster rejected it'
      },
    },
    {
      title: 'She asks for a sync. In a cluster, an admission webhook, an event or a timer does that.',
      proves: 'the account has a Secret before its chart needs one',
      run: async () =>
        check(await as('tenant-admin').sync(LEDGER), ({ details }) =>
          details.causes.some(({ reason, message }) => reason === 'Created' && message === '1'),
        ),
    },
    {
      title: 'She reads the credential: it is there, and nobody has its password.',
      proves: 'its origin is NotIssued: a random password was thrown away unseen',
      run: async () => check(await as('tenant-admin').get(LEDGER_WEB), hasOrigin('NotIssued')),
    },
    {
      title: 'She mints its password. The ApplicationDefinition of Postgres sets the format.',
      proves: 'the Secret stores a verifier that matches the password',
      run: () => mintAndVerify(stage, LEDGER_WEB),
    },
  ]
}
