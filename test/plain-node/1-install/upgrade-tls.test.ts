/**
 * Applications with and without TLS keep logging in the same way through an upgrade from the last release, the loss of their
 * account Secrets, and the way back. The operator verifies the servers throughout. The tests build on each other.
 */
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { scratchFolder } from '../../../dev/release/common.ts'
import { ACCOUNT_SET_LABEL } from '../../../src/core/labels.ts'
import { confirmation } from '../../support/control-plane/confirmation.ts'
import type { Anything } from '../../support/kube.ts'
import { apply, get, kubectl, patch, retry, rolledOut } from '../../support/node/cluster.ts'
import { IMAGES } from '../../support/node/images.ts'
import { timeFor } from '../../support/soak.ts'
import { type Installation, installWithKustomize, untilRunning } from './last-release.ts'
import {
  type Application,
  accountSetOf,
  deploymentOf,
  ENGINES,
  loginOf,
  readLogins,
  startServers,
} from './tls-applications.ts'

const onEachEngine = (
  prefix: string,
  session: Application['session'],
  mode?: string,
): readonly Application[] =>
  ENGINES.map((engine) => ({
    name: `${prefix}-${engine}`,
    engine,
    session,
    clientTLS: mode ? { mode } : undefined,
  }))

const PLAIN = onEachEngine('plain', 'plaintext')
const EXPLICIT = onEachEngine('explicit', 'encrypted', 'verify-full')
/** The AccountSets of `PLAIN`, but their users have never had a password without TLS. */
const INHERITING = onEachEngine('inheriting', 'encrypted')

const running: Application[] = []
let scratch: Awaited<ReturnType<typeof scratchFolder>>
let installation: Installation

const byName = async (line: string, read: (item: Anything) => unknown) =>
  Object.fromEntries((await get(line)).items.map((item: Anything) => [item.metadata.name, read(item)]))

const forAll = (applications: readonly Application[], value: unknown) =>
  Object.fromEntries(applications.map(({ name }) => [name, value]))

const readKey = (key: string) => byName('-n shop secrets', ({ data }) => data[key])

/** Waits for the controllers and for more logins, and expects that every login so far has succeeded in the same way. */
async function expectServing(): Promise<void> {
  await kubectl('wait --for=condition=Ready --timeout=5m --all --all-namespaces accountsets,logins')
  await rolledOut('shop')
  for (const application of running) {
    const read = () => readLogins(application, scratch.path)
    const { length } = await read()
    await retry(async () => expect((await read()).length).toBeGreaterThan(length))
    expect([...new Set(await read())], application.name).toEqual([application.session])
  }
}

async function deploy(applications: readonly Application[]): Promise<void> {
  running.push(...applications)
  await apply(
    applications.flatMap((each) => [accountSetOf(each), loginOf(each), deploymentOf(each, scratch.path)]),
  )
  await expectServing()
}

/** Only new pods show what a Secret says about TLS, and each new password brings them. */
async function expectNewPasswordsAfter(action: () => Promise<unknown>): Promise<void> {
  const before = Object.values(await readKey('password'))
  await action()
  await retry(async () => {
    const passwords = Object.values(await readKey('password'))
    expect(passwords.filter((password) => before.includes(password)).length).toBe(0)
  })
  await retry(async () => {
    const reasons = await byName('-n shop logins', ({ status }) => status.conditions[0].reason)
    expect(reasons).toEqual(forAll(running, 'Delivered'))
  })
  await expectServing()
}

const rotate = (request: string) =>
  expectNewPasswordsAfter(async () => {
    for (const { name } of running) await patch(`-n shop login/${name}`, { spec: { rotation: { request } } })
  })

const deleteAccountSecrets = () => kubectl(`-n db delete secrets -l ${ACCOUNT_SET_LABEL}`)

const expectDecisions = () =>
  retry(async () => {
    const decisions = await byName('-n db accountsets', ({ status }) => [
      status.inheritedClientTLS,
      status.needsClientTLS,
    ])
    expect(decisions).toEqual({
      ...forAll(running, ['verify-full', undefined]),
      ...forAll(PLAIN, [undefined, true]),
      ...forAll(EXPLICIT, [undefined, undefined]),
    })
  })

// Only the test node has the release's image.
describe.runIf(process.env.TEST_IMAGE === IMAGES.mintonce)(
  'client TLS',
  { timeout: timeFor(900_000) },
  () => {
    beforeAll(async () => {
      scratch = await scratchFolder()
      installation = await installWithKustomize()
      await startServers(scratch.path)
      await deploy([...onEachEngine('plain', 'plaintext', 'unspecified'), ...EXPLICIT, ...INHERITING])
      // They then look like the AccountSets of versions in which clients inherited nothing.
      const edit = { metadata: confirmation(), spec: { server: { clientTLS: null } } }
      for (const { name } of PLAIN) await patch(`-n db accountset/${name}`, edit)
      await expectDecisions()
    }, timeFor(900_000))

    afterAll(async () => {
      await installation?.remove()
      await scratch?.remove()
    })

    test('the upgrade changes no URI', async () => {
      const before = Object.entries(await readKey('uri'))
      await installation.upgrade()
      await untilRunning(IMAGES.mintonce)
      await expectDecisions()
      await expectServing()
      const after = await readKey('uri')
      expect(before.filter(([name, uri]) => after[name] !== uri).map(([name]) => name)).toEqual([])
    })

    test('a rotation keeps it', () => rotate('after-the-upgrade'))

    test('losing every account Secret keeps it', () => expectNewPasswordsAfter(deleteAccountSecrets))

    test('so does losing the AccountSets with them, which leaves only the ownership markers', async () => {
      await expectNewPasswordsAfter(async () => {
        await kubectl('-n db delete accountsets --all')
        await deleteAccountSecrets()
        await apply([...PLAIN, ...EXPLICIT, ...INHERITING].map(accountSetOf))
      })
      await expectDecisions()
    })

    test('the way back keeps it, also through a rotation by the last release', async () => {
      await installation.rollBack()
      await untilRunning(IMAGES.released)
      await rotate('after-the-rollback')
      await expectDecisions()
    })
  },
)
