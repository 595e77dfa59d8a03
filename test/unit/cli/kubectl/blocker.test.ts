/** What the real mint service and the plugins report if an AccountSet cannot apply a revocation. No operator runs. */
import { describe, expect, test } from 'vitest'
import { toTimestamp } from '../../../../src/core/text.ts'
import { LOCKED_AT } from '../../../../src/credentials/secret/locked-at.ts'
import { callOver } from '../../../support/in-memory/app-over.ts'
import { syncCluster, TENANT } from '../../../support/in-memory/sync-cluster.ts'
import { declareTeam } from '../../../support/in-memory/team-secret.ts'
import type { Anything } from '../../../support/kube.ts'
import { runAgainst } from './fake-credentials.ts'
import { statusOf } from './fake-kubectl.ts'

const TEAM = 'orders.analysts'
const DELIVERY = 'delivery.credentials.cozystack.io/v1alpha1'
const SETS = `/apis/${DELIVERY}/namespaces/${TENANT}/accountsets`
const HEALTHY = { teams: [{ credential: TEAM, state: 'Applied' }] }
const CAUSE = 'the server rejected the admin user "jürgen"'
const OUTAGE = {
  ...HEALTHY,
  conditions: [{ type: 'Ready', status: 'False', reason: 'LoginRejected', message: CAUSE }],
}

/** Jane has a password. Without a `status`, the AccountSet does not exist. */
async function start(status?: object, answerForSets?: () => Response) {
  const memory = await syncCluster()
  const toKubernetes = async (request: Request) =>
    (request.url.includes(SETS) && answerForSets?.()) || memory.way.fetch(request)
  const cluster = { ...memory, way: { ...memory.way, fetch: toKubernetes }, caller: 'jane' }
  await declareTeam(cluster)
  const setStatus = (status: object) =>
    cluster.admin.change(`${SETS}/orders/status`, (set: Anything) => Object.assign(set, { status }))
  if (status) {
    await cluster.admin.create(SETS, {
      apiVersion: DELIVERY,
      kind: 'AccountSet',
      metadata: { name: 'orders' },
    })
    await setStatus(status)
  }
  const call = async (verb: string, spec?: object) =>
    (await callOver(cluster, 'POST', `credentials/${TEAM}/${verb}`, TENANT, spec)).body.status
  await call('mint')

  const rights = { mayList: true }
  let afterList: (() => Promise<unknown>) | undefined
  const afterEachList = (change: () => Promise<unknown>) => {
    afterList = change
  }

  async function toMintService(request: Request): Promise<Response> {
    if (request.url.includes('/configmaps/')) return statusOf(404, 'NotFound', 'none')
    if (!rights.mayList && request.url.includes('/credentials?')) return FORBIDDEN()
    const [, path = ''] = request.url.split(`/namespaces/${TENANT}/`)
    const { spec } = JSON.parse((await request.text()) || '{}')
    const { status, body, warning } = await callOver(cluster, request.method, path, TENANT, spec)
    if (body.kind === 'CredentialList') await afterList?.()
    return Response.json(body, { status, headers: warning ? { warning } : {} })
  }
  const revoke = (line: string) =>
    runAgainst(toMintService, 'revoke', [...line.split(' '), '-n', TENANT, '--group=core.cozystack.io'])
  const readReason = async () =>
    (await callOver(cluster, 'GET', `credentials/${TEAM}`)).body.status.conditions[0].reason
  async function readOwn() {
    const { items } = await cluster.admin.get(`/api/v1/namespaces/${TENANT}/secrets`)
    return items.find(({ metadata }: Anything) => metadata.name.startsWith(`${TEAM}.jane`))
  }
  const isRevoked = () =>
    expect
      .poll(async () => (await callOver(cluster, 'GET', `credentials/${TEAM}`)).body.status.password.origin)
      .toBe('Revoked')
  /** Reports as the operator would after the outage. */
  const recover = async () =>
    setStatus({
      teams: [{ ...HEALTHY.teams[0], appliedVersions: (await readOwn()).metadata.resourceVersion }],
    })
  const deleteSecret = async () =>
    cluster.admin.remove(`/api/v1/namespaces/${TENANT}/secrets/${(await readOwn()).metadata.name}`)
  /** Records the lock as the operator does after a deletion. */
  const lock = () =>
    cluster.admin.change(`/api/v1/namespaces/${TENANT}/secrets/${TEAM}.account`, ({ metadata }: Anything) => {
      metadata.annotations[LOCKED_AT] = toTimestamp(Date.now())
    })
  const runJob = (afterMint: () => Promise<unknown>) => {
    const respond = async (request: Request) => {
      if (request.url.includes('/revoke') && !request.url.includes('dryRun')) await afterMint()
      return toMintService(request)
    }
    const args = [
      TEAM,
      '--wait=0',
      '-n',
      TENANT,
      '--group=core.cozystack.io',
      '--',
      process.execPath,
      '-e',
      '',
    ]
    return runAgainst(respond, 'mint', args)
  }
  return {
    call,
    revoke,
    rights,
    lock,
    runJob,
    readReason,
    isRevoked,
    recover,
    deleteSecret,
    setStatus,
    afterEachList,
  }
}

const FORBIDDEN = () => statusOf(403, 'Forbidden', 'no')
const FAILED = () => statusOf(500, 'InternalError', 'etcd')
const NOT_SERVED = () => new Response('404 page not found', { status: 404 })

describe('the response to a revocation without a wait', () => {
  test.each([
    ['is missing', undefined, undefined, 'AccountSetMissing', /orders does not exist\. /],
    ['has an outage', OUTAGE, undefined, 'Pending', new RegExp(CAUSE)],
    ['may not be read', undefined, FORBIDDEN, 'Pending', /does not exist or cannot be read/],
    ['cannot be read', undefined, FAILED, 'Pending', /was not checked/],
    ['is of a kind that is not served', undefined, NOT_SERVED, 'Pending', /does not exist or cannot be read/],
  ])(
    'has a condition, but no field applied, if the AccountSet %s',
    async (_, status, answer, reason, text) => {
      const revoked = await (await start(status, answer)).call('revoke')
      expect(revoked).not.toHaveProperty('applied')
      expect(revoked.conditions).toEqual([
        { type: 'Applied', status: 'False', reason, message: expect.stringMatching(text) },
      ])
      expect(revoked.warnings).toContainEqual(expect.stringContaining('the password may still work'))
    },
  )

  test('has no condition if nothing is in the way', async () => {
    expect(await (await start(HEALTHY)).call('revoke')).not.toHaveProperty('conditions')
  })
})

test('a wait for a revocation ends at once if the AccountSet is missing', async () => {
  expect(await (await start()).call('revoke', { waitSeconds: 30 })).toMatchObject({
    applied: false,
    conditions: [{ reason: 'AccountSetMissing' }],
  })
})

test('a wait for a revocation follows a later revocation', async () => {
  const { call, isRevoked, recover } = await start(OUTAGE)
  const waiting = call('revoke', { waitSeconds: 30 })
  await isRevoked()
  await call('revoke')
  await recover()
  expect(await waiting).toMatchObject({ applied: true })
})

test('deleting the account Secret, as the error advises, ends the reports about a missing AccountSet', async () => {
  const { revoke, deleteSecret } = await start()
  expect((await revoke('--person=jane')).stderr).toContain('and then delete its account Secret')
  await deleteSecret()
  expect(await revoke('--person=jane')).toMatchObject({
    code: 4,
    stderr: expect.not.stringContaining('still work'),
  })
})

test('--everyone does not pass for a team without members if its AccountSet is missing', async () => {
  const { revoke, deleteSecret } = await start()
  await deleteSecret()
  expect(await revoke(`--everyone ${TEAM} --wait=1ms`)).toMatchObject({ code: 8 })
})

test.each(['', ' --wait=0'])(
  'kubectl revoke --id%s exits with 8 if the AccountSet is missing, and so does a second run',
  async (wait) => {
    const { call, revoke } = await start()
    const line = `${TEAM} --id=${(await call('mint')).id}${wait}`
    const failure = { code: 8, stderr: expect.stringMatching(/AccountSet \S+ does not exist\./) }
    expect(await revoke(line)).toMatchObject(failure)
    expect(await revoke(line)).toMatchObject({ ...failure, stdout: expect.stringContaining('unchanged') })
  },
)

describe.each(['--person=jane', `--everyone ${TEAM}`])(
  "kubectl revoke %s after a member's Secret is deleted",
  (line) => {
    async function lose() {
      const started = await start(HEALTHY)
      await started.recover()
      await started.deleteSecret()
      return started
    }
    const LOST = /a password in the team \S+ may still work/

    test('exits with 8 while the operator still reports that member', async () => {
      expect(await (await lose()).revoke(`${line} --wait=1ms`)).toMatchObject({
        code: 8,
        stderr: expect.stringMatching(LOST),
      })
    })

    test('exits with 8 while the operator has yet to search for that member', async () => {
      const { revoke, setStatus } = await lose()
      await setStatus({ teams: [{ ...HEALTHY.teams[0], mayHaveLostMembers: true }] })
      expect(await revoke(`${line} --wait=1ms`)).toMatchObject({
        code: 8,
        stderr: expect.stringMatching(LOST),
      })
    })

    test('stops waiting once the operator has locked that member', async () => {
      const { revoke, setStatus, afterEachList } = await lose()
      afterEachList(() => setStatus(HEALTHY))
      // Without the Secret, nothing names the person.
      const code = line.startsWith('--person') ? 4 : 0
      expect(await revoke(line)).toMatchObject({ code, stderr: expect.not.stringMatching(LOST) })
    })

    test('only warns with --wait=0', async () => {
      const { code, stderr } = await (await lose()).revoke(`${line} --wait=0`)
      expect([code === 8, stderr]).toEqual([
        false,
        expect.stringMatching(/^warning: a password in the team/m),
      ])
    })
  },
)

describe('after the deletion of the AccountSet has locked the team', () => {
  const ENDED = { code: 0, stderr: expect.stringContaining('access has ended') }

  test.each([TEAM, '--person=jane', `--everyone ${TEAM}`].flatMap((line) => [line, `${line} --wait=0`]))(
    'kubectl revoke %s exits with 0, and so does a second run',
    async (line) => {
      const { revoke, lock } = await start()
      await lock()
      const [first, second] = [await revoke(line), await revoke(line)]
      expect([first, second.code]).toMatchObject([ENDED, 0])
      expect(first.stderr + second.stderr).not.toMatch(/still work|may be left/)
    },
  )

  test.each(['', ' --wait=0'])('so does kubectl revoke --id%s', async (wait) => {
    const { call, revoke, lock } = await start()
    const line = `${TEAM} --id=${(await call('mint')).id}${wait}`
    await lock()
    expect([await revoke(line), await revoke(line)]).toMatchObject([ENDED, ENDED])
  })

  test('--everyone passes even if no member has a Secret', async () => {
    const { revoke, lock, deleteSecret } = await start()
    await Promise.all([lock(), deleteSecret()])
    expect(await revoke(`--everyone ${TEAM}`)).toMatchObject({ code: 0 })
  })

  test("the password may work for a caller who cannot read the team's Credential", async () => {
    const { revoke, lock, rights } = await start()
    await lock()
    rights.mayList = false
    expect(await revoke(TEAM)).toMatchObject({ code: 8, stderr: expect.stringContaining('still works') })
  })

  test('the cleanup after a command succeeds, which it does not before', async () => {
    const { runJob, lock } = await start()
    expect([await runJob(async () => undefined), await runJob(lock)]).toMatchObject([
      { code: 8 },
      { code: 0 },
    ])
  })
})

test('only a revoked Credential has the reason AccountSetMissing, because a Login waits for Pending during a restore', async () => {
  const { call, readReason } = await start()
  expect(await readReason()).toBe('Pending')
  await call('revoke')
  expect(await readReason()).toBe('AccountSetMissing')
})

describe.each([TEAM, '--person=jane', `--everyone ${TEAM}`])('kubectl revoke %s', (line) => {
  test.each(['', ' --wait=0', ' --wait=1h'])(
    '%s exits with 8 if the AccountSet is missing, and so does a second run',
    async (wait) => {
      const { revoke } = await start()
      const failure = {
        code: 8,
        stderr: expect.stringMatching(/^error: .* AccountSet \S+ does not exist\./m),
      }
      expect(await revoke(line + wait)).toMatchObject({
        ...failure,
        stdout: expect.stringContaining(' revoked '),
      })
      const second = await revoke(line + wait)
      expect(second).toMatchObject(failure)
      expect(second.stderr.match(/does not exist/g)).toHaveLength(1)
    },
  )

  test('with --wait=0, exits with 0 during an outage, and states once that the password still works', async () => {
    const { code, stdout, stderr } = await (await start(OUTAGE)).revoke(`${line} --wait=0`)
    expect([code, stdout]).toEqual([0, expect.stringContaining(' revoked ')])
    expect(stderr).toMatch(new RegExp(`^warning: .* the password still works\\. .*${CAUSE}$`, 'm'))
    expect(stderr.match(/cannot apply changes now/g)).toHaveLength(1)
    expect(stderr).not.toContain('stops working')
  })

  test('ends without a doubt if the outage ends during the wait, even after a second revocation', async () => {
    const { call, revoke, isRevoked, recover } = await start(OUTAGE)
    const waiting = revoke(line)
    await isRevoked()
    await call('revoke')
    await recover()
    const { code, stderr } = await waiting
    expect([code, stderr]).toEqual([0, expect.stringContaining('has locked the user')])
    expect(stderr).not.toContain('may be left')
  })

  test('exits with 8 if the outage outlasts the wait', async () => {
    expect(await (await start(OUTAGE)).revoke(`${line} --wait=1ms`)).toMatchObject({ code: 8 })
  })

  test.each([FORBIDDEN, FAILED, NOT_SERVED])(
    'with --wait=0, exits with 0 if the AccountSet cannot be read (%#)',
    async (answer) => {
      expect(await (await start(undefined, answer)).revoke(`${line} --wait=0`)).toMatchObject({
        code: 0,
        stderr: expect.stringContaining('assume that the password still works'),
      })
    },
  )

  test('raises no alarm if nothing is in the way', async () => {
    const { code, stderr } = await (await start(HEALTHY)).revoke(`${line} --wait=0`)
    expect([code, stderr]).toEqual([0, expect.not.stringContaining('assume that')])
  })

  test('exits with 0 in a dry run, even if the AccountSet is missing', async () => {
    const { call, revoke } = await start()
    await call('revoke')
    expect(await revoke(`${line} --dry-run=server`)).toMatchObject({ code: 0 })
  })
})
