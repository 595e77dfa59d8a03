/** The sandbox without a database. It gives the accounts a history and simulates the operator. */

import { readConfig } from '../../src/config/config.ts'
import type { Deps } from '../../src/core/deps.ts'
import { ACCOUNT_SET_LABEL } from '../../src/core/labels.ts'
import { DELIVERY_API } from '../../src/core/web-ui.ts'
import { readPerson, readTeam } from '../../src/credentials/team/secrets.ts'
import { createIssuerGet } from '../../src/k8s/node-issuer.ts'
import type { StoredSecret } from '../../src/k8s/objects.ts'
import { KUBE_ORIGIN, sendOver } from '../../src/k8s/send.ts'
import type { App } from '../../src/node/server.ts'
import { createServices } from '../../src/services.ts'
import { exampleMintService } from '../sandbox/example.ts'
import { DB, quickStartObjects } from '../sandbox/quick-start.ts'
import type { Sandbox } from '../sandbox/sandbox.ts'
import {
  AUTHORS,
  analyst,
  member,
  OTHER_USERS,
  OUTAGES,
  OUTSIDE_EDITS,
  PAST_WRITES,
  SHOP,
  showcaseObjects,
} from '../sandbox/showcase.ts'
import { createDeps } from '../shared/command-services.ts'
import { directClient } from './direct-client.ts'
import { openExample } from './example.ts'
import { MENU, withSandboxWebUi } from './sandbox-web-ui.ts'
import { prepareToServe, type SandboxOptions } from './served-sandbox.ts'

const secretsIn = (namespace: string) => `/api/v1/namespaces/${namespace}/secrets`
/** The interval of the simulated operator. It is long enough for a user to see the status change in the web UI. */
const OPERATOR_PAUSE_MS = 1500

/** Starts the sandbox with all examples. Returns a connection for the mint service, and a wrapper that adds the web UI. */
export async function openShowcase(options: SandboxOptions) {
  const { config, rolesFolder } = options
  const { group, audiences } = config
  const deps = createDeps(config)
  const sandbox = await openExample({
    deps,
    rolesFolder,
    audiences,
    moreObjects: [...quickStartObjects(), ...showcaseObjects(deps.now())],
  })
  for (const user of [analyst, member]) sandbox.addToken(user.token, { ...user, audiences })
  await replayPast(sandbox, deps)
  for (const [name, edit] of Object.entries(OUTSIDE_EDITS))
    await patch(sandbox, `${secretsIn(SHOP)}/${name}`, edit)
  for (const namespace of [DB, SHOP]) {
    await playOperator(sandbox, namespace)
    setInterval(playOperator, OPERATOR_PAUSE_MS, sandbox, namespace).unref()
  }
  const { kube, accounts, activeNamespace } = await prepareToServe(sandbox, options)
  const webUi = {
    group,
    namespace: () => activeNamespace() ?? SHOP,
    users: Object.values(MENU),
    log: deps.log,
  }
  return { kube, accounts, addWebUi: (app: App) => withSandboxWebUi(app, sandbox, webUi) }
}

/** Creates the history by sending real requests to a mint service whose clock is set back. */
async function replayPast(sandbox: Sandbox, deps: Deps): Promise<void> {
  const config = await readConfig({})
  const kube = sendOver(sandbox.fetchAs(exampleMintService))
  for (const { name, verb, by, agoMs, spec } of PAST_WRITES) {
    const then = { ...deps, now: () => deps.now() - agoMs, log: () => undefined }
    const services = createServices(config, {
      deps: then,
      kube,
      getFor: createIssuerGet,
      instance: 'sandbox',
    })
    const client = directClient(services, { username: AUTHORS[by], groups: [] })
    const answer = await client[verb]({ namespace: SHOP, name }, spec)
    if (!answer.ok) throw new Error(`the sandbox cannot ${verb} ${name}: ${answer.failure.message}`)
  }
}

/** Simulates the operator without a database: reports each Secret as applied, unless its server is meant to be down. */
async function playOperator(sandbox: Sandbox, namespace: string): Promise<void> {
  const listed = await sandbox.admin(
    new Request(`${KUBE_ORIGIN}${secretsIn(namespace)}?labelSelector=${ACCOUNT_SET_LABEL}`),
  )
  const { items } = (await listed.json()) as { readonly items: readonly StoredSecret[] }
  for (const [set, secrets] of Map.groupBy(
    items,
    ({ metadata }) => metadata.labels?.[ACCOUNT_SET_LABEL] ?? '',
  )) {
    const outage = OUTAGES.get(set)
    const report = ({ metadata }: StoredSecret) => ({
      credential: metadata.name.replace(/\.account$/, ''),
      secretVersion: metadata.resourceVersion,
      ...(outage ? { state: 'Pending', message: outage } : { state: 'Applied' }),
    })
    const users = secrets.filter((secret) => !readTeam(secret) && !readPerson(secret)).map(report)
    const teams = secrets
      .filter(readTeam)
      .map(report)
      .map((team) => {
        const people = secrets.filter((secret) => readPerson(secret)?.team === team.credential)
        return { ...team, appliedVersions: people.map(({ metadata }) => metadata.resourceVersion).join(' ') }
      })
    const ready = outage
      ? { status: 'False', reason: 'Unreachable', message: outage }
      : { status: 'True', reason: 'Applied', message: 'all users are applied' }
    const names = OTHER_USERS.get(set)
    const otherUsers = names && { count: names.length, names }
    const status = {
      observedGeneration: 1,
      users,
      teams,
      otherUsers,
      conditions: [{ type: 'Ready', ...ready }],
    }
    await patch(sandbox, `/apis/${DELIVERY_API}/namespaces/${namespace}/accountsets/${set}/status`, {
      status,
    })
  }
}

function patch({ admin }: Sandbox, path: string, body: object): Promise<Response> {
  const headers = { 'Content-Type': 'application/merge-patch+json' }
  return admin(new Request(`${KUBE_ORIGIN}${path}`, { method: 'PATCH', headers, body: JSON.stringify(body) }))
}
