/** The health check for Argo CD in docs/applications/gitops-and-helm-hooks.md. Argo CD runs it in Lua 5.1, with the resource in the global `obj`. */
import { beforeAll, expect, test } from 'vitest'
import { parse } from 'yaml'
import { nextStatus, type State, state } from '../../src/controllers/logins/status.ts'
import { nextStatus as nextSetStatus, type Problem } from '../../src/controllers/operator/reconcile/status.ts'
import type { AccountSet, UserStatus } from '../../src/k8s/crds/account-set.ts'
import { GROUP, type Login } from '../../src/k8s/crds/login.ts'
import { codeOf } from '../support/pages/code.ts'
import { succeed } from '../support/processes/command.ts'
import { fromDebian } from '../support/tools/debian.ts'
import { installed } from '../support/tools/path.ts'

const login: Login = {
  metadata: { namespace: 'shop', name: 'orders', uid: 'one', generation: 2, resourceVersion: '7' },
  spec: { credentials: { names: ['orders.web'] } },
}

beforeAll(async () => {
  if (!installed('lua5.1')) await fromDebian(['lua5.1'])
})

function toLua(value: unknown): string {
  if (Array.isArray(value)) return `{${value.map(toLua).join(', ')}}`
  if (typeof value !== 'object' || value === null) return JSON.stringify(value) ?? 'nil'
  const fields = Object.entries(value).map(([name, field]) => `${name} = ${toLua(field)}`)
  return `{${fields.join(', ')}}`
}

async function healthOf(object: object): Promise<string> {
  const script = parse(codeOf('#logins-argo-cd-health')).data[`resource.customizations.health.${GROUP}_Login`]
  const program = `obj = ${toLua(object)}
    local health = (function() ${script} end)()
    io.write(health.status, ": ", health.message)`
  return succeed('lua5.1', ['-e', program])
}

/** The status that the helper writes, beside a warning that must not count. */
function statusFor(reason: State['reason']) {
  const warning = { type: 'Rotatable', status: 'False', reason: 'StaleKey', message: 'a warning' } as const
  const reviews = { rotatable: { finding: warning } }
  const progress = { last: undefined, delivering: [], request: undefined, reviews, now: 0 }
  return nextStatus(login, state(reason, 'the message'), progress)
}

test.each([
  ['Delivered', 'Healthy'],
  ['WaitingForPods', 'Progressing'],
  ['WaitingForAccount', 'Progressing'],
  ['RotationBlocked', 'Degraded'],
] as const)('a Login with the reason %s is %s', async (reason, health) => {
  expect(await healthOf({ ...login, status: statusFor(reason) })).toBe(`${health}: the message`)
})

test.each([
  ['no status', undefined],
  ['the default status', { observedGeneration: -1 }],
  ['the status of an earlier generation', { ...statusFor('Delivered'), observedGeneration: 1 }],
])('a Login with %s is Progressing', async (_, status) => {
  expect(await healthOf({ ...login, status })).toBe(
    'Progressing: the controller has not seen this change yet',
  )
})

const accountSet: AccountSet = {
  metadata: { namespace: 'db', name: 'orders', uid: 'one', generation: 2, resourceVersion: '7' },
  spec: { server: { engine: 'postgresql', adminSecret: 'admin' } },
}

/** The status that the operator writes for one user. */
function setStatusFor(state: UserStatus['state'], problem?: Problem['reason']) {
  const users = [{ credential: 'orders.web', username: 'web', state, message: 'why' }]
  return nextSetStatus(accountSet, { users }, problem && { reason: problem, message: 'why' }, 0)
}

test.each([
  ['an applied user', 'Healthy', setStatusFor('Applied')],
  ['a pending user', 'Progressing', setStatusFor('Pending')],
  ['a failed user', 'Degraded', setStatusFor('Failed')],
  ['an unreachable server', 'Progressing', setStatusFor('Applied', 'Unreachable')],
  ['no admin Secret', 'Progressing', setStatusFor('Pending', 'AdminSecretUnusable')],
])('an AccountSet with %s is %s', async (_, health, status) => {
  const message = status.conditions?.[0]?.message
  expect(await healthOf({ ...accountSet, status })).toBe(`${health}: ${message}`)
})

test.each([
  ['no status', undefined],
  ['the default status', { observedGeneration: -1 }],
  ['the status of an earlier generation', { ...setStatusFor('Applied'), observedGeneration: 1 }],
])('an AccountSet with %s is Progressing', async (_, status) => {
  expect(await healthOf({ ...accountSet, status })).toBe(
    'Progressing: the controller has not seen this change yet',
  )
})
