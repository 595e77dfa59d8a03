/** A flag names a cluster, while the requests go to a server. */

import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeEach, describe, expect, test, vi } from 'vitest'
import { EXIT, KubectlError } from '../../../../../cli/kubectl/exit-codes.ts'
import type { PluginVerb } from '../../../../../cli/kubectl/flags.ts'
import { run } from '../../../../../cli/kubectl/run.ts'
import { findNamedCluster } from '../../../../../cli/kubectl/server/named-cluster.ts'
import { compareWithCluster } from '../../../../../cli/kubectl/server/same-cluster.ts'
import { toExchange } from '../../../../../src/client/exchange.ts'
import type { Anything } from '../../../../support/kube.ts'
import { answerJson, serve, temporaryFolder } from '../../../../support/network/loopback.ts'
import { credential, member, mintedBy, TEAM, team } from '../fake-credentials.ts'
import { statusOf } from '../fake-kubectl.ts'

const apiVersion = 'core.cozystack.io/v1alpha1'
const ITEMS = [mintedBy('li', 'only-here'), member('jane', 'janes'), team(), mintedBy('li', 'web')]

/** Stands in for the timer, which could otherwise fire on a busy machine. */
let timeLimit: AbortController

beforeEach(() => {
  timeLimit = new AbortController()
  return vi.spyOn(AbortSignal, 'timeout').mockReturnValue(timeLimit.signal).mockRestore
})

type Cluster = (secret: string) => Response
const withUid = (uid: string) => Response.json({ metadata: { uid } })
const SAME: Cluster = (secret) => withUid(`uid-${secret.replace(/\.account$/, '')}`)
const ABSENT: Cluster = () => statusOf(404, 'NotFound', 'no')
/** It has the accounts of the same manifests, but not Jane's. */
const OTHER: Cluster = (secret) =>
  [`${TEAM}.account`, 'web.account'].includes(secret) ? withUid('other') : ABSENT(secret)

/** It forbids every Secret, as for a caller who has only the roles of mintonce. */
const withCredentials =
  (read: Cluster): Cluster =>
  (name) =>
    name.endsWith('.account') ? statusOf(403, 'Forbidden', 'no') : read(name)
const asCredential = (item: object) =>
  Response.json({ apiVersion: 'credentials.cozystack.io/v1alpha1', kind: 'Credential', ...item })

/** In `line`, SERVER stands for the server's flags. Without it, the server comes from the environment. */
async function runPlugin(line: string, cluster: Cluster) {
  const { url, received } = await serve(({ method, url = '' }, response) => {
    const { metadata, ...web } = ITEMS[3]
    const status = { username: 'web', password: 'hunter2', issuedAt: 'now', id: web.status.password.id }
    if (method === 'POST')
      return answerJson(response, { apiVersion, kind: 'CredentialRequest', metadata, status }, 201)
    if (url.includes('/credentials/'))
      return answerJson(response, { apiVersion, kind: 'Credential', metadata, ...web })
    answerJson(response, { apiVersion, kind: 'CredentialList', metadata: {}, items: ITEMS })
  })
  const tokenFile = join(await temporaryFolder(), 'token')
  await writeFile(tokenFile, 'token')
  const [verb, ...args] = `${line} `
    .replace('SERVER', `--server=${url} --token-file=${tokenFile}`)
    .trim()
    .split(' ')
  const [reads, said]: [Anything[], string[]] = [[], []]
  const code = await run(verb as PluginVerb, ['-n', 'db', ...args], {
    env: line.includes('SERVER') ? {} : { MINTONCE_SERVER: url, MINTONCE_TOKEN_FILE: tokenFile },
    async open(flags, _needsProxy, options) {
      if (flags.includes('--context=typo')) throw new KubectlError(EXIT.usage, 'error: no such context')
      return {
        namespace: 'db',
        exchange: toExchange(async ({ url }) => {
          reads.push(options)
          return cluster(url.split('/').at(-1) ?? '')
        }),
      }
    },
    print: async () => undefined,
    say: (text) => void said.push(text),
    findStdoutProblem: () => undefined,
    isTerminal: false,
    whenInterrupted: () => () => undefined,
  })
  const writes = received.filter(({ method, url }) => method === 'POST' && !url.includes('dryRun'))
  return { code, stderr: said.join('\n'), hasWritten: writes.length > 0, reads, url }
}

/** The server stores nothing, so they must not wait. */
const COMMANDS = ['revoke web', 'revoke --person=jane', `revoke --everyone ${TEAM}`, 'mint web'].map(
  (command) => `${command} --wait=0`,
)

describe.each(COMMANDS)('kubectl %s', (command) => {
  test.each(['--context', '--cluster', '--kubeconfig'])('stops if %s names another cluster', async (flag) => {
    const { code, stderr, hasWritten, url } = await runPlugin(`${command} ${flag}=prod`, OTHER)
    expect({ code, hasWritten }).toEqual({ code: EXIT.usage, hasWritten: false })
    expect(stderr).toContain(`${url} (from MINTONCE_SERVER) does not belong to the cluster of ${flag}`)
    expect(stderr).toMatch(
      new RegExp(`that cluster, unset MINTONCE_SERVER,.*this server, remove ${flag}\\.$`),
    )
  })

  test('checks the right cluster once, without a prompt or a warning', async () => {
    expect(await runPlugin(`${command} --context=staging`, SAME)).toMatchObject({
      code: 0,
      hasWritten: true,
      reads: [{ isUnattended: true }],
      stderr: expect.not.stringContaining('using the server'),
    })
  })

  test.each<[string, Cluster]>([
    ['lacks the Secret', ABSENT],
    ['denies the read', () => statusOf(403, 'Forbidden', 'no')],
    ['fails', () => statusOf(503, 'ServiceUnavailable', 'no')],
    ['denies the read, and serves no Credentials', withCredentials(() => new Response('', { status: 404 }))],
  ])('continues, and names the server, if the cluster %s', async (_, cluster) => {
    const { url, ...ended } = await runPlugin(`${command} --context=prod`, cluster)
    expect(ended).toMatchObject({
      code: 0,
      hasWritten: true,
      stderr: expect.stringContaining(
        `warning: using the server ${url} (from MINTONCE_SERVER), which may not`,
      ),
    })
  })

  test('stops if the kubeconfig lacks the context', async () => {
    expect(await runPlugin(`${command} --context=typo`, SAME)).toMatchObject({
      code: EXIT.usage,
      hasWritten: false,
      stderr: expect.stringMatching(/^error: cannot use the cluster of --context: no such context\./),
    })
  })

  test('compares the Credentials if the Secrets are forbidden', async () => {
    const serving = (metadata: object) =>
      withCredentials((name) => {
        const item = ITEMS.find((each) => each.metadata.name === name)
        return asCredential({ ...item, metadata: { ...item.metadata, ...metadata } })
      })
    expect(await runPlugin(`${command} --context=prod`, serving({ uid: 'other' }))).toMatchObject({
      code: EXIT.usage,
      hasWritten: false,
    })
    expect(await runPlugin(`${command} --context=staging`, serving({}))).toMatchObject({
      code: 0,
      hasWritten: true,
      stderr: expect.not.stringContaining('using the server'),
    })
  })

  test('does not call the cluster unless a flag names it', async () => {
    expect(await runPlugin(command, OTHER)).toMatchObject({ code: 0, hasWritten: true, reads: [] })
  })
})

test.each(['revoke web --dry-run=server', 'revoke --person=nobody', 'mint web --wait=0 --ttl=1h'])(
  'kubectl %s stops too, because its result would be about the wrong cluster',
  async (command) => {
    expect(await runPlugin(`${command} --context=prod`, OTHER)).toMatchObject({ code: EXIT.usage })
  },
)

test('the error names the flags to remove if they have selected the server', async () => {
  const { stderr } = await runPlugin('revoke web SERVER --context=prod --kubeconfig=file', OTHER)
  expect(stderr).toMatch(/remove --server and --token-file,.*remove --context and --kubeconfig\.$/)
  expect(stderr).not.toContain('MINTONCE_SERVER')
})

test('stops if only a request reveals that the kubeconfig lacks the cluster', async () => {
  const ended = await runPlugin('revoke web --cluster=typo', () => {
    throw new KubectlError(EXIT.usage, 'Nothing was sent.')
  })
  expect(ended).toMatchObject({
    code: EXIT.usage,
    hasWritten: false,
    stderr: expect.stringMatching(/^error: .* --cluster: kubectl cannot use that cluster/),
  })
})

describe("under a team's name, another UID", () => {
  const shownTo = (person: string, uid: string, hasMinted: boolean) => {
    const item = hasMinted ? member(person, TEAM) : credential(TEAM, { team: TEAM, person })
    return { ...item, metadata: { ...item.metadata, uid } }
  }

  test.each([
    [
      'for the same member proves another cluster',
      shownTo('jane', 'a', true),
      shownTo('jane', 'b', false),
      'different',
    ],
    ['of the team itself proves another cluster', team(), shownTo('root', 'b', false), 'different'],
    [
      'for two members proves nothing',
      shownTo('oidc:jane', 'a', true),
      shownTo('jane', 'b', true),
      'unknown',
    ],
    ['for a member and the team proves nothing', team(), shownTo('root', 'b', true), 'unknown'],
  ])('%s', async (_, ofServer, ofCluster, is) => {
    const cluster = withCredentials(() => asCredential(ofCluster))
    const fetch = async ({ url }: Request) => cluster(url.split('/').at(-1) ?? '')
    expect(await compareWithCluster(toExchange(fetch), ofServer)).toMatchObject({ is })
  })
})

test('a command is checked before the password is minted, and not again in the cleanup', async () => {
  const line = 'mint web --wait=0 --context=prod -- true'
  expect(await runPlugin(line, OTHER)).toMatchObject({ code: EXIT.usage, hasWritten: false })
  const { code, reads, stderr } = await runPlugin(line, SAME)
  expect([code, reads.length], stderr).toEqual([0, 1])
})

test.each(['the kubeconfig', 'the server', 'the cluster'])(
  'the check ends after three seconds if %s hangs',
  async (slow) => {
    const step = <T>(name: string, result: T) =>
      new Promise<T>((resolve) => (name === slow ? setImmediate(() => timeLimit.abort()) : resolve(result)))
    const open = () =>
      step('the kubeconfig', { exchange: toExchange(() => step('the cluster', withUid('other'))) })
    const named = findNamedCluster({
      url: 'https://staging',
      given: {},
      env: {},
      flags: ['--context=prod'],
      open,
    })
    expect(await named?.check(() => step('the server', ITEMS))).toMatch(
      /using the server https:\/\/staging .*more than 3 seconds/,
    )
    expect(AbortSignal.timeout).toHaveBeenCalledExactlyOnceWith(3000)
  },
)
