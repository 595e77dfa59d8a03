import { randomBytes } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { syncAll } from '../../src/platform/sync/sync-all.ts'
import { exampleDefinitions } from '../support/backends/manifests.ts'
import { eventually } from '../support/eventually.ts'
import { seeded } from '../support/fuzz/http.ts'
import { nativeHash } from '../support/in-memory/fake-mariadb.ts'
import { BY, syncServicesOver } from '../support/in-memory/sync-cluster.ts'
import { type Admin, type Anything, decode } from '../support/kube.ts'
import { accepts } from '../support/passwords/verify.ts'
import { ROOT } from '../support/root.ts'
import { IS_SOAK, sized, timeFor } from '../support/soak.ts'
import { type FleetRelease, fleetOf, keptIn, leftOutIn, PLATFORM_MARK, TENANT_MARK } from './convert-fleet.ts'
import { releasePath, secretPath, startFlux } from './convert-flux.ts'
import { startMeter } from './convert-meter.ts'
import { type ConvertPlace, convertPlace, putCredentials } from './convert-place.ts'
import { CAUSES, type FleetState, isLate, isSuspendedByUs, stateOf } from './convert-state.ts'

/** The first thirty include every oddity. */
const RELEASES = sized({ usual: 30, soak: 500 })
const KILLS = { hook: 10, job: 20 }
/** What a process may send at most before it is killed, in pieces (`convert-meter.ts`): a part of the work. */
const AT_MOST = 2 * RELEASES
const IDLE_MS = 5000
const SEED = Number(process.env.MINTONCE_FLEET_SEED ?? 1)
const MINUTES = 60_000
/**
 * Flux's stand-in must upgrade and rotate each release before the deadline, also on a busy machine. The job always takes
 * this long, because some releases never switch.
 */
const JOB = ['--concurrency=48', `--deadline=${sized({ usual: 90, soak: 400 })}`] as const

const fleet = fleetOf(RELEASES)
const ended: { calm?: FleetState; killed?: FleetState } = {}

describe(`a fleet of ${RELEASES} releases (MINTONCE_FLEET_SEED=${SEED})`, () => {
  test('is converted without a client noticing, and nothing that tenants could read is left', {
    timeout: timeFor(10 * MINUTES),
  }, async () => {
    const place = await startPlace()
    const { printed } = await convert(place, (part, more) => finish(place, part, more))
    ended.calm = await stateOf(place.admin, fleet)
    await checkPasswords(place, printed)
    await checkPlatform(place)
    expect(ended.calm.pending).toEqual(
      fleet.filter(({ oddity }) => oddity === 'no pod').map(({ namespace, name }) => `${namespace}/${name}`),
    )
    // This fleet has no kind with {user} in legacy.secretName.
    const forPerUserSecrets = ' secrets list'
    // The hook never deletes. OwnerReferencesPermissionEnforcement demands that right for changing an owner.
    expect([...(await usedRights(place, 'hook')), ' secrets delete', forPerUserSecrets].toSorted()).toEqual(
      await grantedRights('hook'),
    )
    // What kube-apiserver asks beside the verb of the request is in no audit log: convert-permissions.test.ts has it.
    expect([...(await usedRights(place, 'job')), ' pods/exec create', forPerUserSecrets].toSorted()).toEqual(
      await grantedRights('job'),
    )
  })

  // test/unit/cli/conversion/killed.test.ts kills both commands after each write, in every run.
  test.runIf(IS_SOAK)(
    `reaches the same state when both commands are killed at ${KILLS.hook + KILLS.job} random points`,
    {
      timeout: timeFor(10 * MINUTES),
    },
    async () => {
      const random = seeded(SEED)
      const place = await startPlace()
      const killed = { hook: 0, job: 0 }
      const { printed } = await convert(place, async (part, more) => {
        const outputs: string[] = []
        while (killed[part] < KILLS[part]) {
          const { hasKilled, output } = await killAfter(place, part, more, 1 + Math.floor(random() * AT_MOST))
          if (hasKilled) killed[part] += 1
          outputs.push(output)
        }
        const last = await finish(place, part, more)
        return { code: last.code, output: [...outputs, last.output].join('\n') }
      })
      expect(killed).toEqual(KILLS)
      ended.killed = await stateOf(place.admin, fleet)
      await checkPasswords(place, printed)
      await checkPlatform(place)
      expect(ended.killed).toEqual(ended.calm)
    },
  )

  test('has exactly the expected skips', () => {
    const skipped = Object.entries(ended.calm?.record ?? {}).flatMap(([key, entry]) =>
      ((entry as Anything).skipped ?? []).map((each: string) => `${key} ${each.split(':')[0]}`),
    )
    expect(skipped.toSorted()).toEqual(
      fleet
        .flatMap(({ namespace, name, oddity }) => {
          const cause = CAUSES[oddity ?? '']
          return cause === undefined ? [] : [`${namespace}.${name} ${cause}`]
        })
        .toSorted(),
    )
  })
})

async function startPlace(): Promise<ConvertPlace> {
  const place = await convertPlace(fleet)
  onTestFinished(place.stop)
  return place
}

type Convert = (
  part: 'hook' | 'job',
  more?: readonly string[],
) => Promise<{ readonly code: number | null; readonly output: string }>

/** Hook, switch, job, with Flux and the mint service's full sync at work all the while. */
async function convert(place: ConvertPlace, run: Convert): Promise<{ readonly printed: string }> {
  const { admin } = place
  const flux = startFlux(admin, fleet)
  const syncing = startSyncing(place)
  try {
    await releaseSeeded(place)
    const hooked = await run('hook', ['--concurrency=16'])
    expect(hooked.code, lastOf(hooked)).toBe(0)
    await checkHook(place)
    flux.switchCharts()
    for (const definition of exampleDefinitions() as readonly Anything[]) {
      const path = `/apis/cozystack.io/v1alpha1/applicationdefinitions/${definition.metadata.name}`
      await admin.change(path, ({ spec }) => {
        spec.secrets.include = spec.secrets.include.filter(
          (each: Anything) => each.resourceNames === undefined,
        )
      })
    }
    const jobbed = await run('job', JOB)
    expect(await lateSkips(admin), 'skipped because a time limit was missed').toEqual([])
    expect(jobbed.code, lastOf(jobbed)).toBe(1)
    await eventually('Flux has nothing to do', async () => flux.isSettled())
    await syncing.once()
    for (const each of fleet) {
      if (each.kind !== 'ClickHouse') continue
      const { data } = await admin.get(secretPath(each))
      expect(flux.backups.get(releasePath(each)), each.name).toBe(data.backup)
    }
    return { printed: `${hooked.output}${jobbed.output}` }
  } finally {
    await Promise.all([syncing.stop(), flux.stop()])
  }
}

async function lateSkips(admin: Admin): Promise<readonly string[]> {
  const { record } = await stateOf(admin, fleet)
  return fleet.flatMap((release) => {
    const { skipped = [] }: Anything = record[`${release.namespace}.${release.name}`] ?? {}
    return skipped.filter((skip: string) => isLate(skip, release))
  })
}

const lastOf = ({ output }: { readonly output: string }) => output.slice(-1500)

/** Runs a part to its end. */
async function finish(place: ConvertPlace, part: 'hook' | 'job', more: readonly string[] | undefined) {
  const run = await place.start(part, more)
  return { code: await run.ended, output: run.output() }
}

/** Runs a part until it has sent so much, has waited for long, or has ended by itself. */
async function killAfter(
  place: ConvertPlace,
  part: 'hook' | 'job',
  more: readonly string[] | undefined,
  pieces: number,
) {
  const meter = await startMeter(place.api.plane.url)
  const run = await place.start(part, more, meter.url)
  // By then it may only be waiting.
  const idle = meter.reached(1).then(() => sleep(IDLE_MS))
  const hasKilled = await Promise.race([
    Promise.race([meter.reached(pieces), idle]).then(() => true),
    run.ended.then(() => false),
  ])
  run.kill()
  await Promise.all([run.ended, meter.stop()])
  return { hasKilled, output: run.output() }
}

const sleep = (milliseconds: number) => new Promise((resolve) => setTimeout(resolve, milliseconds))

function startSyncing({ api }: ConvertPlace) {
  const { services } = syncServicesOver(api.asFunction, {
    now: () => Date.now(),
    randomBytes: (length) => new Uint8Array(randomBytes(length)),
    graceMs: 1000,
    // The conversion and Flux's stand-in keep the API server busy, so on a slow machine a list takes long.
    timeoutMs: 2 * MINUTES,
  })
  async function once(): Promise<void> {
    const synced = await syncAll(services, { by: BY })
    if (!synced.ok) throw new Error(JSON.stringify(synced.failure))
  }
  let isOn = true
  const running = (async () => {
    while (isOn) {
      await once()
      await new Promise((resolve) => setTimeout(resolve, 1000))
    }
  })()
  return {
    once,
    stop: () => {
      isOn = false
      return running
    },
  }
}

/** Waits for a new application to be seeded, and then lets the old chart write its passwords. */
async function releaseSeeded({ admin }: ConvertPlace): Promise<void> {
  const [of] = fleet.filter(({ oddity }) => oddity === 'seeded before')
  if (of === undefined) throw new Error('there is none')
  await eventually('it is seeded', async () => {
    const path = `/api/v1/namespaces/${of.namespace}/secrets/${of.name}`
    const found = Object.keys(of.tenants).map((user) => admin.find(`${path}.${user}.account`))
    return (await Promise.all(found)).every((each) => each !== undefined)
  })
  await putCredentials(admin, of)
}

/** Every old password logs in, and everything that an old chart reads is as it was. */
async function checkHook({ admin }: ConvertPlace): Promise<void> {
  await checkAccounts({ admin })
  const { items } = await admin.get('/api/v1/secrets')
  const before = new Map<string, Anything>(
    items.map((each: Anything) => [`${each.metadata.namespace}/${each.metadata.name}`, each]),
  )
  for (const { namespace, name, oddity, tenants, platform } of fleet) {
    const secret = before.get(`${namespace}/${name}-credentials`)
    if (oddity === 'no Secret') continue
    const data = Object.fromEntries(
      Object.entries(secret.data).map(([key, value]) => [key, decode(String(value))]),
    )
    expect(data).toEqual({ ...tenants, ...platform, ...(oddity === 'an empty key' && { report: '' }) })
    expect(secret.metadata.labels).toEqual({ 'internal.cozystack.io/tenantresource': 'true' })
  }
}

async function checkAccounts({ admin }: Pick<ConvertPlace, 'admin'>): Promise<void> {
  const selector = 'labelSelector=credentials.cozystack.io%2Faccount%3Dtrue'
  const { items } = await admin.get(`/api/v1/secrets?${selector}`)
  const stored = new Map<string, Anything>(items.map((each: Anything) => [each.metadata.name, each]))
  const wrong = fleet.flatMap((each) =>
    Object.entries(each.tenants).flatMap(([user, password]) =>
      accountProblem(each, user, password, stored.get(`${each.name}.${user}.account`)),
    ),
  )
  expect(wrong).toEqual([])
}

function accountProblem(
  of: FleetRelease,
  user: string,
  password: string,
  secret: Anything | undefined,
): readonly string[] {
  const who = `${of.name} ${user}`
  if (leftOutIn(of).includes(user)) return secret === undefined ? [] : [`${who} has one`]
  if (!accepts(decode(secret?.data.password), password)) return [`${who} cannot log in`]
  return historyProblem(of, user, secret)
}

/** The history would show a full sync that seeded over a plaintext password. */
function historyProblem(
  { name, oddity }: FleetRelease,
  user: string,
  { metadata }: Anything,
): readonly string[] {
  const annotations = metadata.annotations
  const operations = JSON.parse(annotations['credentials.cozystack.io/history']).map(
    ({ operation }: Anything) => operation,
  )
  const expected = oddity === 'seeded before' ? 'Migrate,Create' : 'Migrate'
  const isSo = operations.join() === expected && annotations['credentials.cozystack.io/origin'] === 'Migrated'
  return isSo ? [] : [`${name} ${user}: ${operations.join()}`]
}

/** Searches etcd and the output for passwords that should be gone. */
async function checkPasswords({ admin, api }: ConvertPlace, printed: string): Promise<void> {
  await checkAccounts({ admin })
  const dump = await api.plane.etcdDump()
  const allowed = fleet.flatMap((each) => keptIn(each).map((user) => each.tenants[user]?.trim() ?? ''))
  expect(found(dump, TENANT_MARK)).toEqual(new Set(allowed))
  const platform = fleet
    .filter(({ oddity }) => oddity === 'no pod')
    .flatMap((each) => Object.values(each.platform))
  expect(found(dump, PLATFORM_MARK)).toEqual(new Set(platform))
  expect(printed).not.toContain(TENANT_MARK)
  expect(printed).not.toContain(PLATFORM_MARK)
  // Base64 has three encodings of a string, depending on its offset. Only an unfinished rotation stores a password in base64.
  for (const shift of ['', 'x', 'xx']) {
    const encoded = Buffer.from(`${shift}${TENANT_MARK}`).toString('base64')
    const middle = encoded.slice(shift === '' ? 0 : 4, -4)
    expect(dump.includes(middle)).toBe(false)
    expect(printed).not.toContain(middle)
  }
}

const found = (dump: Buffer, mark: string): ReadonlySet<string> =>
  new Set(dump.toString('latin1').match(new RegExp(`${mark}[0-9a-f]{16}`, 'g')) ?? [])

/** One rotation each, and nobody is locked out. */
async function checkPlatform({ admin, kubelet }: ConvertPlace): Promise<void> {
  const releases = (await admin.get('/apis/helm.toolkit.fluxcd.io/v2/helmreleases'))
    .items as readonly Anything[]
  expect(releases.filter(isSuspendedByUs)).toEqual([])
  for (const each of fleet.filter(({ kind }) => kind === 'MariaDB')) {
    const { data } = await admin.get(secretPath(each))
    const engine = kubelet.engines.get(`${each.namespace}/${each.name}-0`)
    expect(engine, each.name).toEqual({
      hash: nativeHash(decode(data.root)),
      changes: each.oddity === 'no pod' ? 0 : 1,
    })
  }
}

/** Each right that the roles of a part grant, as `group resource verb`. */
async function grantedRights(part: 'hook' | 'job'): Promise<readonly string[]> {
  const text = await readFile(join(ROOT, `deploy/convert/${part}/rbac.yaml`), 'utf8')
  const rules = parseAllDocuments(text).flatMap((each): readonly Anything[] => each.toJS().rules ?? [])
  const rights = rules.flatMap(({ apiGroups, resources, verbs }) =>
    verbs.map((verb: string) => `${apiGroups[0]} ${resources[0]} ${verb}`),
  )
  return [...new Set<string>(rights)].toSorted()
}

/** The rights that the audit log shows in use. A SelfSubjectReview needs none. */
async function usedRights({ api }: ConvertPlace, part: 'hook' | 'job'): Promise<readonly string[]> {
  const who = `system:serviceaccount:mintonce:mintonce-convert-${part}`
  const used = new Set<string>()
  for (const line of (await api.plane.auditLog()).trim().split('\n')) {
    const { user, objectRef, verb, responseStatus }: Anything = JSON.parse(line)
    if (user.username !== who || objectRef === undefined || objectRef.resource === 'selfsubjectreviews')
      continue
    expect(responseStatus?.code, line).not.toBe(403)
    const { apiGroup = '', resource, subresource } = objectRef
    used.add(`${apiGroup} ${subresource === undefined ? resource : `${resource}/${subresource}`} ${verb}`)
  }
  return [...used].toSorted()
}
