/** The accounts: the real function over the sandbox, and a model of the engine that applies what the function stores. */

import { createSandbox } from '../../../../../cli/sandbox/sandbox.ts'
import type { UserCredentials } from '../../../../../controllers/logins/secret/user-credentials.ts'
import { createApp } from '../../../../../src/app.ts'
import { type Answer, type Credential, createClient } from '../../../../../src/client/client.ts'
import { readConfig } from '../../../../../src/config/config.ts'
import { type Deps, noMetrics } from '../../../../../src/core/deps.ts'
import type { Name } from '../../../../../src/k8s/crds/login.ts'
import { sendOver } from '../../../../../src/k8s/send.ts'
import { createServices } from '../../../../../src/services.ts'
import { adminOf, decode } from '../../../../support/kube.ts'
import { accepts } from '../../../../support/passwords/verify.ts'

const ACCOUNTS = ['a', 'b', 'c']
const CONFIG = await readConfig({})

const accountSecret = (name: string) => ({
  apiVersion: 'v1',
  kind: 'Secret',
  type: 'kubernetes.io/basic-auth',
  metadata: {
    namespace: 'db',
    name: `${name}.account`,
    labels: { 'credentials.cozystack.io/account': 'true' },
    annotations: {
      // The cheapest format to compute.
      'credentials.cozystack.io/format': 'sha256',
      'credentials.cozystack.io/deliver-to': 'shop/orders',
    },
  },
  stringData: { username: name },
})

const pathOf = (name: string) => `/api/v1/namespaces/db/secrets/${name}.account`

const APPLIED = { type: 'Applied', status: 'True', reason: 'Applied', message: 'applied' } as const
const PENDING = { type: 'Applied', status: 'False', reason: 'Pending', message: 'not applied yet' } as const
const STALE = { type: 'Applied', status: 'False', reason: 'Stale', message: 'revoked since' } as const

export interface EngineSetup {
  /** The engine applies a password within `settleSeconds`, and never reports it. */
  readonly isEngineSilent?: boolean
  /** Like an AccountSet, the engine never applies a password that is older than an administrator's revocation. */
  readonly recordsRevocations?: boolean
}

export function createDatabase(
  deps: Omit<Deps, 'metrics'>,
  { isEngineSilent, recordsRevocations }: EngineSetup,
) {
  const manifests = [{ kind: 'Namespace', metadata: { name: 'db' } }, ...ACCOUNTS.map(accountSecret)]
  const sandbox = createSandbox({ ...deps, manifests })
  const app = createApp(
    createServices(CONFIG, {
      deps: { ...deps, metrics: noMetrics },
      kube: sendOver(sandbox.admin),
      getFor: () => () => Promise.reject(new Error('no issuer is configured')),
      instance: 'simulation',
    }),
  )

  /** The verifiers in the account Secrets, and those that the engine has applied. */
  const stored = new Map<string, string>()
  const applied = new Map<string, string>()
  /** Only minting, revoking and restoring change a Credential. Reading it once for each change saves most of the CPU time. */
  const credentials = new Map<string, Answer<Credential>>()
  /** The account of each minted verifier, and the verifiers that a recorded revocation has made stale. */
  const minted = new Map<string, string>()
  const stale = new Set<string | undefined>()
  /** The verifiers that the engine has last seen. It may have rejected them as stale. */
  const seen = new Map<string, string>()

  const admin = adminOf(sandbox.admin)

  async function readBack(name: string): Promise<void> {
    credentials.delete(name)
    const { data } = await admin.get(pathOf(name))
    if (data.password) stored.set(name, decode(data.password))
  }

  function recordRevocation(name: string): void {
    for (const [verifier, account] of minted) if (account === name) stale.add(verifier)
  }

  /** Returns a function that restores this account Secret. */
  async function backUp(name: string): Promise<() => Promise<void>> {
    const { data, metadata } = await admin.get(pathOf(name))
    return async () => {
      // The manual's restore command does not remove fields, so a backup without a password changes nothing.
      if (!data.password) return
      await admin.change(pathOf(name), (secret) => {
        secret.data = data
        secret.metadata.annotations = metadata.annotations
      })
      await readBack(name)
    }
  }

  function clientOf(username: string) {
    sandbox.addToken(username, { username, groups: ['system:masters'], audiences: ['mintonce'] })
    async function fetch(request: Request): Promise<Response> {
      // The function's Events are left out.
      const response = await app.fetch(request, { afterResponse: () => undefined })
      const [, name, verb] = /credentials\/(\w+)\/(mint|revoke)/.exec(request.url) ?? []
      if (!name || !response.ok) return response
      await readBack(name)
      if (verb === 'mint') minted.set(stored.get(name) ?? '', name)
      else if (recordsRevocations && username === 'administrator') recordRevocation(name)
      return response
    }
    return createClient({ baseUrl: 'http://mintonce.test', token: username, fetch })
  }
  const asHelper = clientOf('helper')

  /** What the engine reports for every account. */
  const reported: { unequalUsers?: string; blockingCode?: string } = {}

  /** The sandbox has no operators, so the model adds the engine's report. */
  async function get({ namespace, name }: Name): Promise<Answer<Credential>> {
    const answer = credentials.get(name) ?? (await asHelper.get({ namespace, name }))
    credentials.set(name, answer)
    if (!answer.ok) return answer
    const report = findReport(name)
    const conditions = isEngineSilent || !stored.has(name) ? [] : [report]
    const { status } = answer.value
    const hasNewerPassword = report === STALE && minted.has(applied.get(name) ?? '')
    const password = { ...status.password, ...(hasNewerPassword && { setElsewhere: true as const }) }
    return { ...answer, value: { ...answer.value, status: { ...status, ...reported, password, conditions } } }
  }

  function findReport(name: string) {
    if (seen.get(name) !== stored.get(name)) return PENDING
    return stale.has(stored.get(name)) ? STALE : APPLIED
  }

  const acceptedBy = (verifiers: ReadonlyMap<string, string>) => (pair: UserCredentials | undefined) =>
    pair !== undefined && accepts(verifiers.get(pair.username) ?? 'no verifier', pair.password)
  return {
    asHelper: { ...asHelper, get },
    reported,
    backUp,
    asAdministrator: clientOf('administrator'),
    /** Whether the engine accepts this login now. */
    works: acceptedBy(applied),
    /** Whether it will accept this login when it has caught up. */
    isStored: (pair: UserCredentials | undefined) =>
      acceptedBy(stored)(pair) && !stale.has(stored.get(pair?.username ?? '')),
    apply(): void {
      for (const [name, verifier] of stored) {
        seen.set(name, verifier)
        if (!stale.has(verifier)) applied.set(name, verifier)
        else if (stale.has(applied.get(name))) applied.delete(name)
      }
    },
  }
}
