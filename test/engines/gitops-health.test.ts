/** The health checks for Argo CD and Flux, with every status that the controllers can write. */
import { type CelInput, run } from '@bufbuild/cel'
import { beforeAll, describe, expect, test } from 'vitest'
import { parse, parseAllDocuments } from 'yaml'
import { OUTAGE_REASONS } from '../../controllers/logins/health/outages.ts'
import type { Delivery } from '../../controllers/logins/secret/secret.ts'
import { nextStatus, REASONS, type State, state } from '../../controllers/logins/status.ts'
import { nextStatus as nextSetStatus, type Problem } from '../../controllers/operator/reconcile/status.ts'
import { DEGRADED_REASONS, ROTATABLE_REASONS } from '../../dev/reference/tables/login.ts'
import { toTimestamp } from '../../src/core/text.ts'
import type { AccountSet, UserStatus } from '../../src/k8s/crds/account-set.ts'
import { GROUP, LOGIN_API_VERSION, type Login } from '../../src/k8s/crds/login.ts'
import { codeOf } from '../support/pages/code.ts'
import { readText } from '../support/pages/page.ts'
import { succeed } from '../support/processes/command.ts'
import { fromDebian } from '../support/tools/debian.ts'
import { installed } from '../support/tools/path.ts'

const SCRIPTS = parse(await readText('deploy/argo-cd/health-checks.yaml')).data
const UNSEEN = 'the controller has not seen this change yet'
const MINUTE_MS = 60_000

beforeAll(async () => {
  if (!installed('lua5.1')) await fromDebian(['lua5.1'])
})

function toLua(value: unknown): string {
  if (Array.isArray(value)) return `{${value.map(toLua).join(', ')}}`
  if (typeof value !== 'object' || value === null) return JSON.stringify(value) ?? 'nil'
  const fields = Object.entries(value).map(([name, field]) => `["${name}"] = ${toLua(field)}`)
  return `{${fields.join(', ')}}`
}

/** Argo CD runs a script in Lua 5.1, with the resource in the global `obj` and without most of the standard library. */
async function argoHealthOf(kind: string, object: object, timeZone = 'UTC'): Promise<string> {
  const program = `obj = ${toLua(object)}
    local write = io.write
    getmetatable("").__index, string, math, io, os = nil
    local health = (function() ${SCRIPTS[`resource.customizations.health.${GROUP}_${kind}`]} end)()
    write(health.status, ": ", health.message)`
  return succeed('lua5.1', ['-e', program], { env: { TZ: timeZone } })
}

const [FLUX_CHECK] = parseAllDocuments(codeOf('#flux-kustomizations'))[0]?.toJS().spec.healthCheckExprs ?? []

/** Flux compares the generations itself, and then evaluates `failed` before `current`. */
function fluxHealthOf(login: Login): string {
  if (login.status?.observedGeneration !== login.metadata.generation) return 'InProgress'
  const variables: Record<string, CelInput> = JSON.parse(JSON.stringify(login))
  function isTrue(expression: string): boolean {
    const result = run(expression, variables)
    if (typeof result !== 'boolean') throw new Error(`${expression} returned ${String(result)}`)
    return result
  }
  if (isTrue(FLUX_CHECK.failed)) return 'Failed'
  return isTrue(FLUX_CHECK.current) ? 'Current' : 'InProgress'
}

const DELIVERY = {
  namespace: 'db',
  name: 'orders.web-a',
  id: 'one',
  revision: 1,
  at: '2026-01-01T00:00:00Z',
  request: '',
  isRolling: false,
  retiring: [],
} satisfies Delivery

interface Situation {
  readonly reason: State['reason']
  readonly isDelivered?: boolean
  /** The reasons of those conditions. */
  readonly degraded?: string
  readonly rotatable?: string
  /** How long the Ready condition has had its status. The Login itself is a day old. */
  readonly minutes?: number
}

const newLogin = (minutes: number): Login => ({
  metadata: {
    namespace: 'shop',
    name: 'orders',
    uid: 'one',
    generation: 2,
    resourceVersion: '7',
    ...{ creationTimestamp: toTimestamp(Date.now() - minutes * MINUTE_MS) },
  },
  spec: { credentials: { names: ['orders.web-a', 'orders.web-b'] } },
})

/** A Login with the status that the controller writes. */
function loginWith({ reason, isDelivered = true, degraded, rotatable, minutes = 0 }: Situation): Login {
  const login = newLogin(24 * 60)
  const finding = <Type, Status>(type: Type, status: Status, cause: string | undefined) =>
    cause === undefined ? undefined : { type, status, reason: cause, message: `about ${cause}` }
  const status = nextStatus(login, state(reason, `about ${reason}`), {
    last: isDelivered ? DELIVERY : undefined,
    delivering: [],
    request: undefined,
    reviews: {
      rotatable: { finding: finding('Rotatable' as const, 'False' as const, rotatable) },
      health: { degraded: finding('Degraded' as const, 'True' as const, degraded), restarts: [] },
    },
    now: Date.now() - minutes * MINUTE_MS,
  })
  return { ...login, status }
}

const withMetadata = (login: Login, more: object): Login => ({
  ...login,
  metadata: { ...login.metadata, ...more },
})
const edited = (login: Login): Login => withMetadata(login, { generation: 3 })

const READY_REASONS = Object.keys(REASONS) as State['reason'][]
const STALLED = READY_REASONS.filter((reason) => REASONS[reason] === 'stalled')
const NOT_STALLED = READY_REASONS.filter((reason) => !STALLED.includes(reason))
const PENDING = NOT_STALLED.filter((reason) => reason !== 'Delivered')
const WARNINGS = [...Object.keys(DEGRADED_REASONS), 'AFutureReason'].filter(
  (reason) => !OUTAGE_REASONS.some((outage) => outage === reason),
)

type Row = readonly [what: string, login: Login, argo: string, flux: string]

const FAILURES: readonly Row[] = [
  ...STALLED.flatMap((reason): Row[] => [
    [reason, loginWith({ reason }), `Degraded: about ${reason}`, 'Failed'],
    [
      `${reason} before a delivery`,
      loginWith({ reason, isDelivered: false }),
      `Degraded: about ${reason}`,
      'Failed',
    ],
  ]),
  ...OUTAGE_REASONS.flatMap((degraded): Row[] => [
    ...READY_REASONS.map(
      (reason): Row => [
        `${reason} and ${degraded}`,
        loginWith({ reason, degraded }),
        `Degraded: about ${degraded}`,
        'Failed',
      ],
    ),
    [
      `${degraded} and an unseen edit`,
      edited(loginWith({ reason: 'Delivered', degraded })),
      `Degraded: about ${degraded}`,
      'InProgress',
    ],
  ]),
  ...PENDING.map(
    (reason): Row => [
      `${reason} for 11 minutes before a delivery`,
      loginWith({ reason, isDelivered: false, minutes: 11 }),
      `Degraded: about ${reason}`,
      'InProgress',
    ],
  ),
  [
    'no status for 11 minutes',
    { ...newLogin(11), status: { observedGeneration: -1 } },
    `Degraded: ${UNSEEN}`,
    'InProgress',
  ],
]

const OTHERS: readonly Row[] = [
  ...NOT_STALLED.flatMap((reason) =>
    [undefined, ...WARNINGS].map(
      (degraded): Row => [
        `${reason} for an hour and ${degraded ?? 'no'} warning`,
        loginWith({ reason, minutes: 60, ...(degraded && { degraded }) }),
        `Healthy: about ${reason}`,
        'Current',
      ],
    ),
  ),
  ...Object.keys(ROTATABLE_REASONS).map(
    (rotatable): Row => [
      rotatable,
      loginWith({ reason: 'Delivered', rotatable }),
      'Healthy: about Delivered',
      'Current',
    ],
  ),
  ...PENDING.map(
    (reason): Row => [
      `${reason} before a delivery`,
      loginWith({ reason, isDelivered: false }),
      `Progressing: about ${reason}`,
      'InProgress',
    ],
  ),
  ...READY_REASONS.map(
    (reason): Row => [
      `${reason} and an unseen edit`,
      edited(loginWith({ reason })),
      `Healthy: ${UNSEEN}`,
      'InProgress',
    ],
  ),
  ['no status', newLogin(0), `Progressing: ${UNSEEN}`, 'InProgress'],
  [
    'the default status',
    { ...newLogin(0), status: { observedGeneration: -1 } },
    `Progressing: ${UNSEEN}`,
    'InProgress',
  ],
]

const annotationsOf = (text: string): object => parseAllDocuments(text)[0]?.toJS().metadata.annotations

describe('a Login', () => {
  test.for([...FAILURES, ...OTHERS])('with %s', async ([, login, argo, flux]) => {
    expect([await argoHealthOf('Login', login), fluxHealthOf(login)]).toEqual([argo, flux])
  })

  test.for([...FAILURES, ...OTHERS])(
    'in an early sync wave, with %s, does not fail the sync',
    async ([, login, argo]) => {
      const annotations = annotationsOf(codeOf('#argo-cd-migration'))
      expect(await argoHealthOf('Login', withMetadata(login, { annotations }))).toBe(
        argo.replace(/^Degraded/, 'Healthy'),
      )
    },
  )

  test.for([
    [annotationsOf(codeOf('#logins-helm-hook')), 'Healthy'],
    [{ 'helm.sh/hook': 'pre-install' }, 'Healthy'],
    [{ 'helm.sh/hook-weight': '-1' }, 'Healthy'],
    [{ 'argocd.argoproj.io/hook': 'PreSync' }, 'Healthy'],
    [{ 'argocd.argoproj.io/sync-wave': '0' }, 'Healthy'],
    [{ 'argocd.argoproj.io/sync-wave': '1' }, 'Healthy'],
    [{ 'argocd.argoproj.io/tracking-id': 'orders' }, 'Degraded'],
  ] as const)('with an outage and the annotations %j is %s', async ([annotations, health]) => {
    const login = withMetadata(loginWith({ reason: 'Delivered', degraded: 'PodsLockedOut' }), { annotations })
    expect(await argoHealthOf('Login', login)).toBe(`${health}: about PodsLockedOut`)
  })

  // One of the last two is in daylight saving time for most of the year.
  test.for(['AAA-9', 'AAA8', 'AAA-1BBB,M3.5.0,M10.5.0', 'AAA-10BBB,M10.1.0,M4.1.0'])(
    'has the same time for its first delivery in the time zone %s',
    async (timeZone) => {
      const after = (minutes: number) => argoHealthOf('Login', newLogin(minutes), timeZone)
      expect([await after(5), await after(11)]).toEqual([`Progressing: ${UNSEEN}`, `Degraded: ${UNSEEN}`])
    },
  )

  test("is the kind that Flux's expressions select", () => {
    expect(FLUX_CHECK).toMatchObject({ apiVersion: LOGIN_API_VERSION, kind: 'Login' })
  })
})

describe('an AccountSet', () => {
  const accountSet: AccountSet = {
    metadata: { namespace: 'db', name: 'orders', uid: 'one', generation: 2, resourceVersion: '7' },
    spec: { server: { engine: 'postgresql', adminSecret: 'admin' } },
  }

  /** The status that the operator writes for one user. */
  function statusFor(state: UserStatus['state'], problem?: Problem['reason']) {
    const users = [{ credential: 'orders.web', username: 'web', state, message: 'why' }]
    return nextSetStatus(accountSet, { users }, problem && { reason: problem, message: 'why' }, 0)
  }

  const BY_STATE: Record<UserStatus['state'], string> = {
    Applied: 'Healthy',
    Pending: 'Progressing',
    Failed: 'Degraded',
  }
  const BY_PROBLEM: Record<Problem['reason'], string> = {
    Unreachable: 'Progressing',
    TimedOut: 'Progressing',
    CertificateRefused: 'Progressing',
    LoginRefused: 'Progressing',
    ReadOnly: 'Progressing',
    NotPrepared: 'Progressing',
    OtherCluster: 'Progressing',
    AdminSecretUnusable: 'Progressing',
    CallFailed: 'Progressing',
  }

  test.each([
    ...Object.entries(BY_STATE).map(
      ([name, health]) => [`a user that is ${name}`, health, statusFor(name as UserStatus['state'])] as const,
    ),
    ...Object.entries(BY_PROBLEM).map(
      ([name, health]) =>
        [`the reason ${name}`, health, statusFor('Applied', name as Problem['reason'])] as const,
    ),
  ])('with %s is %s', async (_, health, status) => {
    const message = status.conditions?.[0]?.message
    expect(await argoHealthOf('AccountSet', { ...accountSet, status })).toBe(`${health}: ${message}`)
  })

  test.each([
    ['no status', undefined],
    ['the default status', { observedGeneration: -1 }],
    ['the status of an earlier generation', { ...statusFor('Applied'), observedGeneration: 1 }],
  ])('with %s is Progressing', async (_, status) => {
    expect(await argoHealthOf('AccountSet', { ...accountSet, status })).toBe(`Progressing: ${UNSEEN}`)
  })
})
