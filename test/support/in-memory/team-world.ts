/** An AccountSet with the team `analysts`. Kubernetes is in memory, and the test chooses the database. */
import { randomBytes } from 'node:crypto'
import type { Endpoint } from '../../../controllers/databases/endpoint.ts'
import { createDatabaseCache } from '../../../controllers/operator/reconcile/database-cache.ts'
import { type Memory, reconcileAccountSet } from '../../../controllers/operator/reconcile/reconcile.ts'
import type { OperatorServices } from '../../../controllers/operator/reconcile/services.ts'
import { toTimestamp } from '../../../src/core/text.ts'
import { declaredByTeam } from '../../../src/credentials/find/declared-by-team.ts'
import { addEntry, readRecord } from '../../../src/credentials/secret/record.ts'
import { valueId } from '../../../src/credentials/secret/value-location.ts'
import { namePerson } from '../../../src/credentials/team/names.ts'
import type { TeamSpec } from '../../../src/k8s/crds/account-set.ts'
import type { Anything } from '../kube.ts'
import { createWorld } from './operator-world.ts'

export const HOUR_MS = 3600_000
export const DAY_MS = 24 * HOUR_MS
/** A shorter delay until the next pass means that work is left. */
const IDLE_MS = 5000
const MAX_RECONCILES = 200

interface Options {
  readonly name?: string
  readonly engine?: Endpoint['engine']
  readonly privileges: Partial<TeamSpec>
  readonly openDatabase: OperatorServices['openDatabase']
}

/** It has the form that PostgreSQL wants, and belongs to no password. */
function someVerifier(): string {
  const key = () => randomBytes(32).toString('base64')
  return `SCRAM-SHA-256$4096:${randomBytes(16).toString('base64')}$${key()}:${key()}`
}

export function createTeamWorld({
  name = 'orders',
  engine = 'postgresql',
  privileges,
  openDatabase,
}: Options) {
  const world = createWorld([], name, openDatabase)
  const team = { set: name, name: 'analysts', owner: `db/${name}` }
  const setTeam = (fields: Partial<TeamSpec>) =>
    world.edit({ teams: [{ name: team.name, maxTTL: '8h', ...fields }] })
  world.edit({ server: { ...world.set().spec.server, engine } })
  setTeam(privileges)

  /** Each one is another process. */
  function startProcess() {
    const memory: Memory = { databaseCache: createDatabaseCache(world.services), retries: 0 }
    let delay = 0
    /** Returns its calls to Kubernetes. */
    async function reconcile(seen = world.watched()): Promise<readonly string[]> {
      world.calls.length = 0
      const { peopleDelay = IDLE_MS } = await reconcileAccountSet(world.services, seen, memory)
      delay = memory.retries > 0 ? 200 : peopleDelay
      return [...world.calls]
    }
    /** Makes passes until everybody has had their turn. Returns the calls of them all. */
    async function settle(): Promise<readonly string[]> {
      const calls: string[] = []
      for (let count = 0; count < MAX_RECONCILES; count++) {
        calls.push(...(await reconcile()))
        if (delay >= IDLE_MS) return calls
        world.clock.aheadMs += delay
      }
      throw new Error(
        `the operator does not come to rest: ${JSON.stringify([world.set().status, world.logged])}`,
      )
    }
    return { reconcile, settle }
  }

  /** `person` is the name of a Kubernetes user. */
  function member(person: string) {
    const { credential, username } = namePerson(team, person)
    const secretName = `${credential}.account`
    const secret = (): Anything => world.secrets.get(secretName)

    /** Reads as the function does, and returns its one write. */
    function begin(operation: 'Mint' | 'Revoke', value = someVerifier()): () => void {
      const found = {
        team,
        teamSecret: world.secret(team.name),
        person,
        slot: undefined,
        username,
        secretName,
        secret: secret(),
      }
      const account: Anything = declaredByTeam(found, operation === 'Revoke')
      const now = world.services.now()
      const entry: Anything = {
        operation,
        at: toTimestamp(now),
        by: person,
        wrote: { id: valueId(value), format: account.value.format.name, key: 'password', username },
        ...(operation === 'Mint' && { expiresAt: toTimestamp(now + 8 * HOUR_MS) }),
      }
      const history = addEntry(readRecord(secret()?.metadata.annotations)?.history ?? [], entry)
      const origin = operation === 'Mint' ? 'Minted' : 'Revoked'
      return () => void world.store(account.value.secretWith(value, { origin, history }))
    }

    return {
      ...{ person, credential, username, secretName, secret },
      beginMint: (verifier?: string) => begin('Mint', verifier),
      mint: (verifier?: string) => begin('Mint', verifier)(),
      revoke: () => begin('Revoke')(),
      /** Whether the status says that the database has the present version of the Secret. */
      isApplied: (): boolean =>
        (status()?.appliedVersions ?? '').split(' ').includes(secret()?.metadata.resourceVersion),
    }
  }

  const status = () => world.set().status?.teams?.find((row) => row.name === team.name)

  return { ...world, ...startProcess(), startTeamProcess: startProcess, setTeam, member, team: status }
}
