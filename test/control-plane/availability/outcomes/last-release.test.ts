/**
 * Every shape of Login that rotates without harm in the last release still does, with the same exit code. The results of
 * that release cannot change, so it runs only with `SOAK=1`.
 */
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { sized } from '../../../support/soak.ts'
import { pathOf } from '../manifests.ts'
import { type Application, deployApplication, until } from './application.ts'
import { trackPasswords } from './checker/passwords.ts'
import { type Cluster, type Stops, startCluster, stopAll, type Version } from './cluster.ts'
import { createJob, DEFAULT_SHAPE, LOGIN, type Shape, WORKLOAD } from './shape.ts'

vi.setConfig({ testTimeout: 900_000, maxConcurrency: 8 })

const VERSIONS = sized<readonly Version[]>({ usual: ['current'], soak: ['last-release', 'current'] })

const clusters = new Map<Version, Cluster>()
const stops: Stops = []
beforeAll(async () => {
  for (const version of VERSIONS) clusters.set(version, await startCluster(stops, version))
})
afterAll(() => stopAll(stops))

interface Case {
  readonly shape: Partial<Shape>
  /** Runs before the rotation. It may return a step that runs during the rotation. */
  readonly prepare?: (application: Application) => Promise<(() => Promise<void>) | undefined>
}

/** The Job ends once the rotation waits for it. */
async function runJob({ id, apply, remove, awaitReadyPods, findLogin }: Application) {
  const job = createJob(id, 'export')
  await apply(job)
  await awaitReadyPods('export', 1)
  return async () => {
    await until(() => expect(findLogin().status.waitingFor).toMatch(/^pod\/export/))
    await remove(pathOf(job))
  }
}

async function startSlowly({ kubelet }: Application): Promise<undefined> {
  kubelet.node.startSeconds = 40
}

const DUAL = { engine: 'mariadb', accounts: 'dualPassword' } as const

const CASES: Readonly<Record<string, Case>> = {
  'a rolling update': { shape: {} },
  'a rolling update on MariaDB': { shape: { engine: 'mariadb', probe: 'database' } },
  Recreate: { shape: { strategy: 'Recreate' } },
  'Recreate with a slow start': { shape: { strategy: 'Recreate' }, prepare: startSlowly },
  'maxUnavailable: 100%': { shape: { strategy: 'AllUnavailable' } },
  'one account': { shape: { accounts: 'one' } },
  'one account with a slow start': { shape: { accounts: 'one', replicas: 1 }, prepare: startSlowly },
  'a StatefulSet': { shape: { kind: 'StatefulSet' } },
  'a StatefulSet with one replica': { shape: { kind: 'StatefulSet', replicas: 1 } },
  'a Deployment that is scaled to zero': { shape: { replicas: 0 } },
  'restart: false': { shape: { restart: false, reads: 'file' } },
  'a running Job': { shape: {}, prepare: runJob },
  'no consumers': { shape: { kind: 'none', replicas: 0 } },
  'a verified server certificate': { shape: { verifiesTls: true } },
  'a least-privilege admin user': { shape: { admin: 'least-privilege' } },
  dualPassword: { shape: DUAL },
  'dualPassword, scaled to zero': { shape: { ...DUAL, replicas: 0 } },
  'dualPassword with restart: false': { shape: { ...DUAL, restart: false, reads: 'file' } },
  'dualPassword without consumers': { shape: { ...DUAL, kind: 'none', replicas: 0 } },
}

async function rotateIn(cluster: Cluster, { shape, prepare }: Case) {
  const stops: Stops = []
  try {
    const application = await deployApplication(cluster, { ...DEFAULT_SHAPE, ...shape }, stops)
    const { works } = trackPasswords(application)
    const before = new URL(application.readUri())
    const meanwhile = await prepare?.(application)
    const [{ code }] = await Promise.all([
      application.mintonce(`rotate ${LOGIN} --wait --timeout=5m`),
      meanwhile?.(),
    ])
    await application.awaitReadyPods(WORKLOAD, application.shape.replicas)
    const after = new URL(application.readUri())
    return { code, oldPasswordWorks: await works(before), newPasswordWorks: await works(after) }
  } finally {
    await stopAll(stops)
  }
}

test.concurrent.for(Object.entries(CASES))('rotates with %s', async ([, each]) => {
  const checks = [...clusters].map(async ([version, cluster]) =>
    expect(await rotateIn(cluster, each), version).toEqual({
      code: 0,
      oldPasswordWorks: false,
      newPasswordWorks: true,
    }),
  )
  await Promise.all(checks)
})
