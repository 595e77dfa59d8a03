import { afterAll, beforeAll, describe } from 'vitest'
import { IS_SOAK } from '../support/soak.ts'
import type { Backend } from './backend.ts'
import { access } from './suite/access.ts'
import { applied, watches } from './suite/applied.ts'
import { blocks } from './suite/blocks.ts'
import { concurrency } from './suite/concurrency.ts'
import { consent } from './suite/consent.ts'
import { definitions } from './suite/definitions.ts'
import { discovery } from './suite/discovery.ts'
import { deadlines, expiry } from './suite/expiry.ts'
import { forged } from './suite/forged.ts'
import { hints } from './suite/hints.ts'
import { holders } from './suite/holders.ts'
import { impersonation } from './suite/impersonation.ts'
import { keyAndTemplate } from './suite/key-and-template.ts'
import { mint } from './suite/mint.ts'
import { outsideEdits } from './suite/outside-edits.ts'
import { preconditions } from './suite/preconditions.ts'
import { read } from './suite/read.ts'
import { reasons } from './suite/reasons.ts'
import { requests } from './suite/requests.ts'
import { secrecy } from './suite/secrecy.ts'
import { selfDeclared } from './suite/self-declared.ts'
import { slots } from './suite/slots.ts'
import { sources } from './suite/sources.ts'
import { surroundings } from './suite/surroundings.ts'
import { sync } from './suite/sync.ts'
import { syncUndeclared } from './suite/sync-undeclared.ts'
import { teams, teamsAndTheirSecrets, teamsUnderImpersonation } from './suite/teams.ts'
import { templates } from './suite/templates.ts'
import { trustAnchors } from './suite/trust-anchors.ts'
import { createTenant, type Tenant } from './tenant.ts'

/** Gives a suite the function under test and a way to create tenants. */
export interface Contract {
  readonly backend: () => Backend
  readonly tenant: () => Promise<Tenant>
}

/** The behaviour that must hold on every runtime and every Kubernetes API. */
export function contract(name: string, start: () => Promise<Backend>): void {
  contractOf(name, start, (context) => {
    routes(context)
    storedObjects(context)
    access(context)
    watches(context)
    forged(context)
    impersonation(context)
    teamsUnderImpersonation(context)
    requests(context)
    discovery(context)
    hints(context)
    expiry(context)
    trustAnchors(context)
  })
}

/** The part that applies behind a proxy, which authenticates callers and rejects malformed requests itself. */
export function contractBehindProxy(name: string, start: () => Promise<Backend>): void {
  contractOf(name, start, (context) => {
    routes(context)
    // A proxy changes nothing between the function and the cluster, so this only repeats the other back ends.
    if (IS_SOAK) storedObjects(context)
  })
}

/** Every route of Credentials, with its parameters, status codes and warnings: all that passes through a proxy. */
function routes(context: Contract): void {
  mint(context)
  preconditions(context)
  consent(context)
  deadlines(context)
  applied(context)
  read(context)
  sync(context)
  reasons(context)
  teams(context)
  slots(context)
  blocks(context)
}

/** How the function finds, reads and writes the objects behind a Credential. */
function storedObjects(context: Contract): void {
  holders(context)
  selfDeclared(context)
  keyAndTemplate(context)
  outsideEdits(context)
  templates(context)
  surroundings(context)
  definitions(context)
  sources(context)
  concurrency(context)
  syncUndeclared(context)
  teamsAndTheirSecrets(context)
}

function contractOf(name: string, start: () => Promise<Backend>, suites: (context: Contract) => void): void {
  describe(name, () => {
    let backend: Backend | undefined
    const running = () => {
      if (backend === undefined) throw new Error('the backend did not start')
      return backend
    }
    beforeAll(async () => {
      backend = await start()
    })
    afterAll(() => backend?.stop())

    const context: Contract = { backend: running, tenant: () => createTenant(running()) }
    suites(context)
    // Runs last, because it searches for the passwords that the other suites minted.
    secrecy(context)
  })
}
