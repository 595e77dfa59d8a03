/**
 * Admin Secrets that were created from files on Windows. The operator may not rewrite them, and applies no revocation
 * unless it can log in. They are variants of `museum-admin` in test/fixtures/format-7.
 */
import { describe, expect, test } from 'vitest'
import { listCandidates } from '../../../cli/rotate-admin/secret.ts'
import type { Endpoint } from '../../../controllers/databases/endpoint.ts'
import { WrongPassword } from '../../../controllers/databases/errors.ts'
import { openDatabase } from '../../../controllers/operator/connections/open-database.ts'
import { encodeData } from '../../../src/core/text.ts'
import type { Login } from '../../support/databases/server.ts'
import { createWorld } from '../../support/in-memory/operator-world.ts'
import type { Anything } from '../../support/kube.ts'
import { storedRotations, superuser } from '../../support/samples/stored-admin-rotation.ts'
import { poolOf, serverInMemory } from '../controllers/operator/server.ts'

const MARK = '\ufeff'
const SERVER = { engine: 'postgresql', adminSecret: 'museum-admin', tls: { mode: 'require' } } as const

const stored: Anything = storedRotations
  .flatMap(({ adminSecrets }) => adminSecrets)
  .find(({ metadata }) => metadata.name === SERVER.adminSecret)

/** The stored Secret, with some values in UTF-8. */
function secretWith(values: Readonly<Record<string, string>>): Anything {
  const data = Object.entries(values).map(([key, value]) => [key, encodeData(value)])
  return { ...stored, data: { ...stored.data, ...Object.fromEntries(data) } }
}

/** Reconciles an account that has a password, on a server that accepts only `admin` and has only these databases. */
async function revokeWith(secret: Anything, admin: Login, databases: readonly string[] = []) {
  const server = serverInMemory(['docent'])
  server.overrides.hasDatabase = async (name) => databases.includes(name)
  const pool = poolOf(({ username, password }: Endpoint) => {
    if (username === admin.username && password === admin.password) return server.connect()
    throw new WrongPassword('LoginRefused', 'wrong password')
  })
  const world = createWorld([{ name: 'docent' }], 'orders', (endpoint) => openDatabase(endpoint, { pool }))
  world.store(secret)
  world.edit({ server: SERVER })
  // Without an applied row, a password that no Secret knows would belong to another cluster.
  const users = [{ credential: 'orders.docent', username: 'docent', state: 'Applied' as const }]
  await world.services.cluster.setStatus(world.set(), { observedGeneration: 1, users })
  await world.reconcile()
  expect(world.ready()).toMatchObject({ status: 'True' })

  world.revoke('docent')
  await world.reconcile()
  return {
    hasAccess: !server.users.get('docent')?.isLocked || server.sessions.length > 0,
    address: world.secret('docent').metadata.annotations['credentials.cozystack.io/address'],
  }
}

const markedPassword = MARK + superuser.password

describe.each([
  ['is UTF-16', stored, superuser],
  ['has a byte order mark that the server lacks', secretWith({ password: markedPassword }), superuser],
  [
    'has a byte order mark that the server has too',
    secretWith({ password: markedPassword }),
    { ...superuser, password: markedPassword },
  ],
])('if the admin password %s', (_, secret, admin) => {
  test('the operator applies a revocation', async () => {
    expect(await revokeWith(secret, admin)).toMatchObject({ hasAccess: false })
  })

  test('rotate-admin tries it', () => {
    expect(listCandidates(SERVER, secret)).toContainEqual({ key: 'password', password: admin.password })
  })
})

describe('a name that 0.5.0 read with its byte order mark', () => {
  const secret = secretWith({ password: superuser.password, dbname: `${MARK}museum` })

  test('stays the name of the admin user if the server accepts no other', async () => {
    const admin = { ...superuser, username: MARK + superuser.username }
    expect(await revokeWith(secret, admin)).toMatchObject({ hasAccess: false })
  })

  test.each([
    ['stays the name of the database if that exists', ['museum', `${MARK}museum`], '/%EF%BB%BFmuseum'],
    ['loses the mark if no database has it', ['museum'], '/museum'],
  ])('%s', async (_, databases, path) => {
    const { address } = await revokeWith(secret, superuser, databases)
    expect(new URL(address).pathname).toBe(path)
  })
})
