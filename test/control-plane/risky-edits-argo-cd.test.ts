/** Commits each risky edit of an AccountSet to a repository that the real Argo CD syncs. */
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { installOperator, setsIn } from '../support/control-plane/account-set-place.ts'
import { createApplication, startArgoCd } from '../support/control-plane/argo-cd.ts'
import { build } from '../support/control-plane/shipped.ts'
import { type ControlPlane, startControlPlane } from '../support/control-plane/start.ts'
import { type Anything, adminOf } from '../support/kube.ts'
import { goTools } from '../support/tools/go.ts'
import { confirmed, manifestOf, NAMESPACE, RISKY_EDITS, report, SPEC, TYPO } from './risky-edit-cases.ts'

vi.setConfig({ testTimeout: 600_000 })
const PATIENCE = { timeout: 180_000, interval: 250 }

// The first build takes longer than a hook may.
await goTools('argo-cd')

let plane: ControlPlane
let stopArgoCd: () => Promise<void>
beforeAll(async () => {
  plane = await startControlPlane({ isPlain: true })
  await plane.apply(await build('deploy/base', plane))
  await installOperator(plane)
  await plane.apply([{ apiVersion: 'v1', kind: 'Namespace', metadata: { name: NAMESPACE } }])
  stopArgoCd = await startArgoCd(plane)
})
afterAll(async () => {
  await stopArgoCd?.()
  await plane?.stop()
})

describe.for([
  { name: 'client-side', syncOptions: [] },
  { name: 'server-side', syncOptions: ['ServerSideApply=true'] },
])('with $name apply', ({ name, syncOptions }) => {
  let application: Awaited<ReturnType<typeof createApplication>>
  const read = (): Promise<Anything> => adminOf(plane.adminFetch).get(`${setsIn(NAMESPACE)}/${name}`)

  /** Waits for the sync of a commit. Returns its outcome, and the spec afterward. */
  async function sync(committed: ReturnType<typeof application.revert>) {
    const { phase, message } = await vi.waitUntil(await committed, PATIENCE)
    return { phase, message, spec: (await read()).spec }
  }
  const synced = (spec: unknown) => ({ phase: 'Succeeded', message: expect.any(String), spec })

  beforeAll(async () => {
    application = await createApplication(plane, name, syncOptions)
    expect(await sync(application.commit(manifestOf(name)))).toEqual(synced(SPEC))
    await report(plane, name)
  }, 600_000)

  test.for(RISKY_EDITS)(
    '%j is denied, and passes when it is confirmed and when that is reverted',
    async ([edit, risk]) => {
      expect(await sync(application.commit(manifestOf(name, edit)))).toEqual({
        phase: 'Failed',
        message: expect.stringContaining(risk),
        spec: SPEC,
      })
      await application.revert()

      const intended = manifestOf(name, edit, confirmed())
      expect(await sync(application.commit(intended))).toEqual(synced(intended.spec))
      expect(await sync(application.revert())).toEqual(synced(SPEC))
    },
  )

  test('a denied commit passes once the next commit adds the annotation', async () => {
    expect(await sync(application.commit(manifestOf(name, TYPO)))).toMatchObject({ phase: 'Failed' })
    const intended = manifestOf(name, TYPO, confirmed('later'))
    expect(await sync(application.commit(intended))).toEqual(synced(intended.spec))
    expect(await sync(application.commit(manifestOf(name)))).toEqual(synced(SPEC))
  })

  test('a failover needs no confirmation', async () => {
    await report(plane, name, 'Unreachable')
    const moved = manifestOf(name, { server: { host: 'standby' } })
    expect(await sync(application.commit(moved))).toEqual(synced(moved.spec))
  })
})
