/** The Login `shop/billing` on real parts: kube-apiserver, the mint service, both controllers and PostgreSQL 18. */
import { expect, vi } from 'vitest'
import { startAccountSetPlace } from '../../support/control-plane/account-set-place.ts'
import { API_VERSION } from '../../support/control-plane/logins-place.ts'
import { build } from '../../support/control-plane/shipped.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import { runOnce } from '../../support/databases/server.ts'
import { type Anything, decode } from '../../support/kube.ts'
import { startProgram } from '../../support/processes/program.ts'
import { builtFile } from '../../support/tools/own-build.ts'

const SOON = { timeout: 120_000, interval: 250 }
const LOGINS = `/apis/${API_VERSION}/namespaces/shop/logins`
const LOGIN = `${LOGINS}/billing`
const SECRET = '/api/v1/namespaces/shop/secrets/billing'

/** The keys of the Login's Secret. */
export type Delivered = Readonly<Record<string, string> & { username: string; password: string }>

export type RotatingLogin = Awaited<ReturnType<typeof startRotatingLogin>>

async function startController(command: string, kubeconfig: string) {
  const flags = [`--kubeconfig=${kubeconfig}`, '--port=0']
  return startProgram([process.execPath, await builtFile('cli.js'), command, ...flags], {
    ready: /"event":"started"/,
    env: { MINTONCE_LISTEN_ADDRESS: '127.0.0.1', MINTONCE_LOG_LEVEL: 'debug' },
  })
}

async function startParts(manifest: object) {
  const [place, postgres] = await Promise.all([startAccountSetPlace(), startPostgresql('conda-forge')])
  const { plane, admin } = place
  await plane.apply(await build('deploy/logins', plane))
  await plane.kubectl(['wait', '--for=condition=Established', 'crd', '--all'])
  await place.createNamespace('db', postgres.endpoint)
  await admin.create('/api/v1/namespaces', { metadata: { name: 'shop' } })
  // A URI must encode this username.
  const web = { name: 'web', username: 'web@shop', role: 'app', deliverTo: 'shop/billing' }
  await place.createSet('db', 'billing', [web])
  await admin.create(LOGINS, manifest)
  const controllers = await Promise.all([
    startController('operator', place.kubeconfig),
    startController('deliver', plane.kubeconfig),
  ])
  return { place, postgres, controllers }
}

export async function startRotatingLogin(manifest: Anything) {
  const { place, postgres, controllers } = await startParts(manifest)
  const { admin } = place
  const passwords = new Set<string>()
  let request = 0

  const edit = (spec: object) => admin.change(LOGIN, (login) => Object.assign(login.spec, spec))

  /** The condition `Ready`, once it describes the current spec. */
  async function ready(): Promise<Anything> {
    const { metadata, status } = await admin.get(LOGIN)
    if (status.observedGeneration !== metadata.generation) return undefined
    return status.conditions.find(({ type }: Anything) => type === 'Ready')
  }
  const reaches = (reason: string) =>
    vi.waitFor(async () => expect(await ready()).toMatchObject({ reason }), SOON)

  async function delivered(): Promise<Delivered> {
    const { data } = await admin.get(SECRET)
    passwords.add(decode(data.password))
    return Object.fromEntries(Object.keys(data).map((key) => [key, decode(data[key])])) as Delivered
  }

  await reaches('Delivered')
  return {
    place,
    server: postgres,
    endpoint: postgres.endpoint,
    edit,
    ready,
    reaches,
    delivered,
    /** Returns the new Secret. The overlap lasts until `endOverlap`. */
    async startRotation(): Promise<Delivered> {
      request += 1
      await edit({
        overlapSeconds: manifest.spec.overlapSeconds,
        rotation: { ...manifest.spec.rotation, request },
      })
      await reaches('Overlapping')
      return delivered()
    },
    endOverlap: () => edit({ overlapSeconds: 0 }),
    /** Rejects with the server's error. */
    logIn: async ({ username, password }: Pick<Delivered, 'username' | 'password'>) =>
      runOnce(await postgres.connect(username, password)),
    /** The delivered passwords that the controllers have logged, or that `otherLog` contains. */
    findLoggedPasswords(otherLog = ''): readonly string[] {
      const logs = [...controllers, place.entry].map(({ output }) => output()).join('') + otherLog
      return [...passwords].filter((password) => logs.includes(password))
    },
    async stop(): Promise<void> {
      await Promise.all(controllers.map((controller) => controller.stop()))
      await Promise.all([place.stop(), postgres.stop()])
    },
  }
}
