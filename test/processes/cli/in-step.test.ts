import { writeFile } from 'node:fs/promises'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { runSweep } from '../../../cli/jobs/sweep.ts'
import { ok } from '../../../src/core/result.ts'
import { releaseOf } from '../../contract/tenant.ts'
import type { ApiServer } from '../../support/backends/api-server.ts'
import { startSandboxApiServer } from '../../support/backends/sandbox-api-server.ts'
import { BY, EMPTY_REPORT, syncCluster } from '../../support/in-memory/sync-cluster.ts'
import { type Admin, adminOf } from '../../support/kube.ts'
import { kubeconfig as writeKubeconfig } from '../../support/network/kubeconfig-file.ts'
import { runCommand } from '../../support/processes/cli.ts'

const SECRETS = '/api/v1/namespaces/tenant-acme/secrets'

describe('sweep and adopt as commands', () => {
  let api: ApiServer
  let admin: Admin
  let env: Readonly<Record<string, string>>
  let kubeconfig: string

  beforeAll(async () => {
    api = await startSandboxApiServer()
    admin = adminOf(api.admin)
    await admin.create('/api/v1/namespaces', { kind: 'Namespace', metadata: { name: 'tenant-acme' } })
    await admin.create(
      '/apis/helm.toolkit.fluxcd.io/v2/namespaces/tenant-acme/helmreleases',
      releaseOf('Postgres', 'orders', { users: { web: {}, report: {} } }),
    )
    const { url, tokenFile } = await api.forProcess()
    env = { MINTONCE_KUBE_URL: url, MINTONCE_KUBE_TOKEN_FILE: tokenFile }
    kubeconfig = `${tokenFile}.kubeconfig`
    await writeFile(
      kubeconfig,
      JSON.stringify({
        clusters: [{ name: 'acme', cluster: { server: url } }],
        users: [{ name: 'function', user: { tokenFile } }],
        contexts: [
          { name: 'acme', context: { cluster: 'acme', user: 'function', namespace: 'tenant-acme' } },
          { name: 'away', context: { cluster: 'acme', user: 'function', namespace: 'nowhere' } },
        ],
        'current-context': 'acme',
      }),
    )
  })
  afterAll(() => api.stop())
  const adopt = (...args: readonly string[]) =>
    runCommand(['adopt', '--kubeconfig', kubeconfig, ...args], { env: {} })

  test("sweep uses the pod's ServiceAccount", async () => {
    const { code, stdout } = await runCommand(['sweep'], { env })
    expect(code).toBe(0)
    expect(JSON.parse(stdout)).toEqual({
      sweep: { ...EMPTY_REPORT, releases: 1, synced: 1, created: 2 },
    })
    const { metadata } = await admin.get(`${SECRETS}/postgres-orders.web.account`)
    expect(metadata.annotations['credentials.cozystack.io/history']).toContain(
      '"by":"system:serviceaccount:mintonce:mintonce"',
    )
  })

  test.each(['sweep', 'adopt -A --dry-run', 'convert job --platform-namespace tenant-acme --dry-run'])(
    '%s passes the cluster to a credential plugin, and reports a plugin that fails',
    async (command) => {
      const script = `echo "$KUBERNETES_EXEC_INFO" | grep -qF ${env.MINTONCE_KUBE_URL} &&
      printf '{"status": {"token": "%s"}}' $(cat ${env.MINTONCE_KUBE_TOKEN_FILE})`
      const run = async (provideClusterInfo: boolean) => {
        const user = { exec: { command: 'sh', args: ['-c', script], provideClusterInfo } }
        const file = await writeKubeconfig(`${kubeconfig}.exec`, {
          cluster: { server: env.MINTONCE_KUBE_URL },
          user,
        })
        return runCommand([...command.split(' '), '--kubeconfig', file])
      }
      expect(await run(true)).toEqual(expect.objectContaining({ code: 0 }))
      const { code, stderr } = await run(false)
      expect(code).toBe(1)
      expect(stderr).toMatch(
        /^mintonce: cannot log in as one-user: the credential plugin sh failed.*not logged in/s,
      )
    },
  )

  test('adopt has a dry run, and prints a table or JSON', async () => {
    const dry = await adopt('--dry-run')
    expect(dry).toMatchObject({ code: 0 })
    expect(dry.stderr).toContain('2 account Secrets: 2 would be marked (dry run), 0 failed')
    const lines = [
      'tenant-acme   postgres-orders.report.account',
      'tenant-acme   postgres-orders.web.account',
    ]
    const [header, ...rows] = (await adopt()).stdout.trimEnd().split('\n')
    expect(header).toMatch(/^NAMESPACE +SECRET +RESULT$/)
    expect(rows.map((row) => row.replace(/ {2,}/g, '   '))).toEqual(lines.map((line) => `${line}   marked`))
    const again = await adopt('-o', 'json')
    expect(JSON.parse(again.stdout)).toEqual(
      ['report', 'web'].map((user) => ({
        namespace: 'tenant-acme',
        secret: `postgres-orders.${user}.account`,
        release: 'postgres-orders',
        result: 'unchanged',
      })),
    )
  })

  test('sweep suggests --kubeconfig outside a pod', async () => {
    const { code, stderr } = await runCommand(['sweep'], {
      env: { ...env, MINTONCE_KUBE_TOKEN_FILE: `${kubeconfig}.absent` },
    })
    expect(code).toBe(1)
    expect(stderr).toContain('kube_unreachable')
    expect(stderr).toContain('mintonce sweep --kubeconfig')
  })

  test('sweep adopts the marked Secrets again, with a kubeconfig', async () => {
    const { code, stdout } = await runCommand(['sweep', '--kubeconfig', kubeconfig])
    expect({ code, ...JSON.parse(stdout).sweep }).toMatchObject({ code: 0, adopted: 2 })
  })

  test.each([
    [['--context', 'away'], 'there is no namespace nowhere'],
    [['-n', 'tenant-other'], 'there is no namespace tenant-other'],
    [['--release', 'postgres-ordres'], 'there is no account Secret of a release postgres-ordres'],
  ])('adopt fails after a typo: %j', async (args, message) => {
    const { code, stderr } = await adopt(...args)
    expect(code).toBe(1)
    expect(stderr).toContain(`mintonce: ${message}\n`)
  })

  test('both fail without a cluster', async () => {
    const away = { ...env, MINTONCE_KUBE_URL: 'http://127.0.0.1:1' }
    const swept = await runCommand(['sweep'], { env: away })
    expect(swept).toMatchObject({ code: 1, stdout: '' })
    expect(swept.stderr).toContain('mintonce: the sweep failed: kube_unreachable')
    const { stderr, code } = await adopt('-A', '--context', 'nobody')
    expect({ code, stderr }).toEqual({ code: 1, stderr: 'mintonce: the kubeconfig has no context nobody\n' })
  })

  test('seed creates what a deployed release lacks, except for users with a password', async () => {
    const releases = '/apis/helm.toolkit.fluxcd.io/v2/namespaces/tenant-acme/helmreleases'
    const users = { web: {}, inline: { password: 'old' }, legacy: {} }
    await admin.create(releases, releaseOf('Postgres', 'late', { users }))
    await admin.create(releases, releaseOf('Postgres', 'other', { users }))
    await admin.change(`${releases}/postgres-late/status`, (release) => {
      release.status = { history: [{ version: 1, firstDeployed: '2020-01-01T00:00:00Z' }] }
    })
    await admin.create(SECRETS, {
      kind: 'Secret',
      metadata: { name: 'postgres-late-credentials' },
      data: { legacy: 'b2xk' },
    })
    const seed = (...args: readonly string[]) =>
      runCommand(['seed', '--kubeconfig', kubeconfig, '--release', ...args], { env: {} })
    const count = async () => (await admin.get(SECRETS)).items.length
    const before = await count()
    expect((await seed('postgres-late', '-A', '--dry-run')).stderr).toContain(
      '1 would be seeded (dry run), 2 skipped, 0 failed',
    )
    expect(await count()).toBe(before)
    expect(await seed('postgres-late', '-n', 'tenant-acme')).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/postgres-late.web.account +seeded/),
    })
    expect(await count()).toBe(before + 1)
    expect((await seed('postgres-typo')).code).toBe(1)
  })
})

describe('a sweep at a terminal', () => {
  const printed: string[] = []
  const complained: string[] = []
  const sweepOf = async ({ services }: Awaited<ReturnType<typeof syncCluster>>) => {
    for (const said of [printed, complained]) said.length = 0
    return runSweep(
      { ...services, anchors: undefined, self: async () => ok(BY) },
      {
        print: (text) => void printed.push(text),
        printError: (text) => void complained.push(text),
        isTerminal: true,
        isPod: false,
      },
    )
  }

  test('prints a table, and has written its Events before it exits', async () => {
    const cluster = await syncCluster()
    await cluster.order('events', ['etl'], { kind: 'ClickHouse' })
    expect(await sweepOf(cluster)).toBe(true)
    expect(printed.join()).toMatch(
      /^1 {3}releases of kinds with minted credentials\n1 {3}of them needed a change\n/,
    )
    const { items } = await cluster.admin.get('/apis/events.k8s.io/v1/namespaces/tenant-acme/events')
    expect(items).toMatchObject([{ reason: 'ValuesNotWired' }])
  })

  test('fails if a release fails', async () => {
    const cluster = await syncCluster()
    await cluster.order('orders', ['web'])
    cluster.way.add({ when: ({ method }) => method === 'POST', fault: { answer: 500, body: '' } })
    expect(await sweepOf(cluster)).toBe(false)
    expect(complained.join()).toContain('1 failed')
  })
})
