/** The accounts: the real function over the sandbox, and a model of the engine that applies what the function stores. */
import { createApp } from '../../../../../src/app.ts'
import { type Answer, type Credential, createClient } from '../../../../../src/client/client.ts'
import { readConfig } from '../../../../../src/config/config.ts'
import type { UserCredentials } from '../../../../../src/controllers/logins/secret/user-credentials.ts'
import { type Deps, noMetrics } from '../../../../../src/core/deps.ts'
import type { Name } from '../../../../../src/k8s/crds/login.ts'
import { sendOver } from '../../../../../src/k8s/send.ts'
import { createSandbox } from '../../../../../src/sandbox/sandbox.ts'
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

export function createDatabase(deps: Omit<Deps, 'metrics'>, isEngineSilent: boolean) {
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

  const admin = adminOf(sandbox.admin)

  async function readBack(name: string): Promise<void> {
    credentials.delete(name)
    const { data } = await admin.get(pathOf(name))
    if (data.password) stored.set(name, decode(data.password))
  }

  /** Returns a function that restores this account Secret. */
  async function backUp(name: string): Promise<() => Promise<void>> {
    const { data, metadata } = await admin.get(pathOf(name))
    return async () => {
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
      const [, written] = /credentials\/(\w+)\/(mint|revoke)/.exec(request.url) ?? []
      if (written) await readBack(written)
      return response
    }
    return createClient({ baseUrl: 'http://mintonce.test', token: username, fetch })
  }
  const asHelper = clientOf('helper')

  /** What the engine reports for every account. */
  const reported: { unequalUsers?: string } = {}

  /** The sandbox has no operators, so the model adds the engine's report. */
  async function get({ namespace, name }: Name): Promise<Answer<Credential>> {
    const answer = credentials.get(name) ?? (await asHelper.get({ namespace, name }))
    credentials.set(name, answer)
    if (!answer.ok) return answer
    const report = applied.get(name) === stored.get(name) ? APPLIED : PENDING
    const conditions = isEngineSilent || !stored.has(name) ? [] : [report]
    return {
      ...answer,
      value: { ...answer.value, status: { ...answer.value.status, ...reported, conditions } },
    }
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
    isStored: acceptedBy(stored),
    apply(): void {
      for (const [name, verifier] of stored) applied.set(name, verifier)
    },
  }
}
