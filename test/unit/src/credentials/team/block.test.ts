/** When the mint service reads a block, and what it does if that read fails or is outdated. */
import { describe, expect, test } from 'vitest'
import {
  BLOCK_SETTLES_MS,
  nameBlock,
  readBlock,
  toBlockConfigMap,
} from '../../../../../src/credentials/team/block.ts'
import { callOver } from '../../../../support/in-memory/app-over.ts'
import { syncCluster, TENANT } from '../../../../support/in-memory/sync-cluster.ts'
import { declareTeam } from '../../../../support/in-memory/team-secret.ts'
import type { Anything } from '../../../../support/kube.ts'
import { statusOf } from '../../../cli/kubectl/fake-kubectl.ts'

const readsBlock = ({ url }: Request) => url.includes('/configmaps/')
const writesSecret = ({ method, url }: Request) => method !== 'GET' && url.includes('/secrets')
const codeOf = ({ status, body }: Anything) => [status, body.details?.causes[0].reason]

/** Runs before each request to Kubernetes, and may answer in its place. */
type Hook = (request: Request) => unknown

async function withTeam() {
  const cluster = await syncCluster()
  await declareTeam(cluster)
  async function post(path: string, hook: Hook = () => undefined, spec?: object) {
    let blockReads = 0
    async function fetch(request: Request): Promise<Response> {
      if (readsBlock(request)) blockReads += 1
      const answer = await hook(request)
      return answer instanceof Response ? answer : cluster.way.fetch(request)
    }
    const place = { ...cluster, way: { fetch }, caller: 'jane' }
    return { ...(await callOver(place, 'POST', `credentials/${path}`, TENANT, spec)), blockReads }
  }
  return {
    ...cluster,
    post,
    mint: (hook?: Hook, spec?: object) => post('orders.analysts/mint', hook, spec),
    block: () =>
      cluster.admin.create(
        `/api/v1/namespaces/${TENANT}/configmaps`,
        toBlockConfigMap(TENANT, { person: 'jane' }),
      ),
  }
}

test('the name of a block starts with the SHA-256 digest of the username', () => {
  // FIPS 180-2, appendix B.1.
  expect(nameBlock('abc')).toBe('mintonce-block-ba7816bf8f01cfea')
})

test('a manually written block is read as far as possible, and is safe to print', () => {
  expect(readBlock(undefined)).toEqual({})
  expect(readBlock({ person: ' jane', by: 'li\u001b[2J\n', at: '', reason: 7 })).toEqual({
    person: ' jane',
    by: 'li\ufffd[2J',
  })
})

test('only minting in a team reads the block', async () => {
  const team = await withTeam()
  await team.order('shop', ['web'])
  expect(await team.mint()).toMatchObject({ status: 201, blockReads: 1 })
  expect(await team.post('orders.analysts/revoke')).toMatchObject({ status: 201, blockReads: 0 })
  expect(await team.post('postgres-shop.web/mint')).toMatchObject({ status: 201, blockReads: 0 })
})

test.each([
  ["the member's Secret", {}, 'orders.analysts.jane-'],
  ['the slots', { parallel: true }, 'slot-holder'],
])('the block is read in parallel with %s', async (_, spec, otherRead) => {
  const team = await withTeam()
  const [block, other] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  // Each of the two reads waits for the other.
  const { status } = await team.mint(async (request) => {
    if (readsBlock(request)) block.resolve()
    else if (request.url.includes(otherRead)) other.resolve()
    else return
    await Promise.all([block.promise, other.promise])
  }, spec)
  expect(status).toBe(201)
})

test.each([
  [403, 'KubeForbidden', 'mintonce:engines'],
  [500, 'KubeError', 'could not get ConfigMap'],
])('nothing is minted if reading the block gives %i', async (code, failureCode, message) => {
  const team = await withTeam()
  const writes: Request[] = []
  const answer = await team.mint((request) => {
    if (writesSecret(request)) writes.push(request)
    return readsBlock(request) && statusOf(code, 'Failure', 'no')
  })
  expect([codeOf(answer), writes]).toEqual([[500, failureCode], []])
  expect(answer.body.message).toContain(message)
})

describe('a request that is stored after the plugin may have listed the passwords', () => {
  test('returns its password if there is still no block', async () => {
    const team = await withTeam()
    const answer = await team.mint((request) => writesSecret(request) && team.pass(BLOCK_SETTLES_MS))
    expect(answer).toMatchObject({ blockReads: 2, body: { status: { password: expect.any(String) } } })
  })

  test.each([{}, { parallel: true }])('withholds it if there is one now, with %j', async (spec) => {
    const team = await withTeam()
    const answer = await team.mint(async (request) => {
      if (!writesSecret(request)) return
      await team.block()
      team.pass(BLOCK_SETTLES_MS)
    }, spec)
    expect(codeOf(answer)).toEqual([500, 'OutcomeUnknown'])
    expect(codeOf(await team.mint())).toEqual([403, 'PersonBlocked'])
  })

  test('withholds it if the block cannot be read again', async () => {
    const team = await withTeam()
    let hasWritten = false
    const answer = await team.mint((request) => {
      if (writesSecret(request)) team.pass(BLOCK_SETTLES_MS)
      hasWritten ||= writesSecret(request)
      return hasWritten && readsBlock(request) && statusOf(500, 'InternalError', 'no')
    })
    expect(codeOf(answer)).toEqual([500, 'OutcomeUnknown'])
  })
})
