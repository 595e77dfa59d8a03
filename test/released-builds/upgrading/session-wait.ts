/** A rotation that waits for a session of the old password, for at most `sessionTimeoutSeconds`. */
import { expect } from 'vitest'
import type { Client, Login } from '../../support/databases/server.ts'
import { isAlive, SOON } from '../stored-server.ts'
import { type Application, admits, delivered, expectRotated, loginPathOf } from './site.ts'
import { reconcile, untilReason } from './states.ts'

export interface SessionWait {
  readonly application: Application
  readonly old: Login
  readonly session: Client
  /** The annotation that records the start of the wait. */
  readonly start: string | undefined
}

async function readStart({ cluster, name }: Application): Promise<string | undefined> {
  const { metadata } = await cluster.admin.get(`/api/v1/namespaces/shop/secrets/${name}`)
  return metadata.annotations['delivery.credentials.cozystack.io/session-wait']
}

/** The first call also requests the rotation. */
const setSessionTimeout = (application: Application, sessionTimeoutSeconds: number) =>
  application.cluster.admin.change(loginPathOf(application), ({ spec }) => {
    spec.rotation = { request: 'with-a-session', sessionTimeoutSeconds }
  })

export async function startSessionWait(application: Application): Promise<SessionWait> {
  const old = await delivered(application)
  const session = await application.server.connect(old.username, old.password)
  await setSessionTimeout(application, 86_400)
  await expect.poll(() => readStart(application), SOON).toBeDefined()
  return { application, old, session, start: await readStart(application) }
}

/** Expects that the running controller has neither ended the wait nor started it again. */
export async function expectStillWaiting({ application, old, session, start }: SessionWait): Promise<void> {
  await reconcile(application)
  await untilReason(application, 'Ready', 'WaitingForSessions')
  expect(await readStart(application)).toBe(start)
  expect([await admits(application, old), await isAlive(session)]).toEqual([true, true])
}

export async function expectTimeoutEndsWait({ application, old, session }: SessionWait): Promise<void> {
  await setSessionTimeout(application, 1)
  await expectRotated(application, old)
  expect(await isAlive(session)).toBe(false)
}
