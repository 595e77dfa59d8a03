/** A running application with its own namespace and database, and the actions of the team that operates it. */
import { dirname, join } from 'node:path'
import { expect, type TestContext, vi } from 'vitest'
import { KUBE_ORIGIN } from '../../../src/k8s/send.ts'
import { runOnce } from '../../support/databases/server.ts'
import { type Anything, decode } from '../../support/kube.ts'
import { command } from '../../support/processes/command.ts'
import { SOON } from '../import-shop.ts'
import { connectTo, isReady, startKubelet } from './kubelet.ts'
import { createManifests, type Manifests, pathOf } from './manifests.ts'
import { ADMIN_PASSWORD, type Engine, type Site } from './site.ts'

export type Edit = (
  manifests: Manifests,
  context: { readonly id: string; readonly otherPort: number },
) => unknown

interface Options {
  readonly engine: Engine
  readonly hasPool: boolean
  /** How the healthy manifests differ from the usual ones. */
  readonly given?: Edit | undefined
}

export type Application = Awaited<ReturnType<typeof deployApplication>>

const until = (check: () => unknown) => vi.waitFor(check, SOON)
let count = 0

async function createDatabase({ server }: Site[Engine], id: string): Promise<void> {
  const isPostgresql = server.endpoint.engine === 'postgresql'
  const connect = (database: string) => server.connect('mintonce', ADMIN_PASSWORD, { database })
  if (isPostgresql) await runOnce(await connect('my_app'), `CREATE ROLE ${id}`)
  await runOnce(await connect('my_app'), `CREATE DATABASE ${id}${isPostgresql ? ` OWNER ${id}` : ''}`)
  const table = ['CREATE TABLE orders (total int)', 'INSERT INTO orders VALUES (0)']
  await runOnce(await connect(id), ...(isPostgresql ? [`SET ROLE ${id}`] : []), ...table)
}

export async function deployApplication(
  site: Site,
  { engine, hasPool, given }: Options,
  { onTestFinished }: TestContext,
) {
  const { admin, plane } = site.place
  const { server, otherServer } = site[engine]
  const id = `shop${++count}`
  const secrets = `/api/v1/namespaces/${id}/secrets`
  await createDatabase(site[engine], id)
  await admin.create('/api/v1/namespaces', { metadata: { name: id } })
  const kubelet = startKubelet(admin, server, id, hasPool)
  let applied: Manifests = {}

  /** Applies and prunes, as a GitOps tool does. Without an edit, it reverts the last one. */
  async function sync(edit?: Edit): Promise<void> {
    const manifests = createManifests(id, server.endpoint)
    for (const change of [given, edit]) change?.(manifests, { id, otherPort: otherServer.endpoint.port })
    for (const object of Object.values(manifests)) {
      const url = `${KUBE_ORIGIN}${pathOf(object)}?fieldManager=git&force=true`
      const headers = { 'Content-Type': 'application/apply-patch+yaml' }
      const response = await plane.adminFetch(
        new Request(url, { method: 'PATCH', headers, body: JSON.stringify(object) }),
      )
      const text = await response.text()
      if (!response.ok) throw new Error(text)
    }
    const kept = Object.values(manifests).map(pathOf)
    for (const path of Object.values(applied).map(pathOf)) if (!kept.includes(path)) await admin.remove(path)
    applied = manifests
  }

  /** Waits for this reason in the condition Ready. Does nothing if the resource is not in Git. */
  const reaches = (resource: 'set' | 'login', reason: string) =>
    until(async () => {
      if (!applied[resource]) return
      const { metadata, status } = await admin.get(pathOf(applied[resource]))
      const [ready] = status.conditions
      expect(ready, ready.message).toMatchObject({ reason, observedGeneration: metadata.generation })
    })

  /** Lets each pod serve several requests, which also gives the controllers time to do harm. */
  async function serveRequests(): Promise<void> {
    const before = kubelet.countSyncs()
    await until(() => expect(kubelet.countSyncs()).toBeGreaterThan(before + 4))
  }

  async function replacePods(limit: number): Promise<void> {
    const listNames = async () => (await kubelet.listPods()).map(({ metadata }) => metadata.name)
    const doomed = (await listNames()).slice(0, limit)
    // A rollout may have replaced the pod already, so the response does not matter.
    for (const name of doomed)
      await (
        await plane.adminFetch(
          new Request(`${KUBE_ORIGIN}/api/v1/namespaces/${id}/pods/${name}`, { method: 'DELETE' }),
        )
      ).text()
    await until(async () => expect((await listNames()).filter((name) => doomed.includes(name))).toEqual([]))
  }

  async function becomesHealthy(): Promise<void> {
    await reaches('set', 'Applied')
    await reaches('login', 'Delivered')
    await until(async () => expect((await kubelet.listPods()).map(isReady)).toEqual([true, true]))
  }

  async function requestRotation(): Promise<void> {
    if (!applied.login) return
    await admin.change(pathOf(applied.login), ({ spec }) =>
      Object.assign(spec, { rotation: { request: `${++count}` } }),
    )
  }

  /** Checks what the controllers have logged and reported. */
  async function expectNoPasswordLeak(): Promise<void> {
    const reports = [await admin.get(`/api/v1/namespaces/${id}/events`)]
    for (const object of [applied.set, applied.login].filter(Boolean))
      reports.push(await admin.get(pathOf(object)))
    const text = JSON.stringify(reports) + site.controllers.map(({ output }) => output()).join()
    const passwords = [ADMIN_PASSWORD, ...[...kubelet.uris].map((uri) => new URL(uri).password)]
    expect(passwords.filter((password) => text.includes(password))).toEqual([])
  }

  const deleteAll = () =>
    sync((manifests: Anything) => {
      for (const key of Object.keys(manifests)) delete manifests[key]
    })
  onTestFinished(async () => {
    await kubelet.stop()
    await expectNoPasswordLeak().finally(deleteAll)
  })
  await sync()
  await becomesHealthy()

  return {
    id,
    failures: kubelet.failures,
    lockouts: kubelet.lockouts,
    sync,
    reaches,
    serveRequests,
    replacePod: () => replacePods(1),
    replaceAllPods: () => replacePods(Number.POSITIVE_INFINITY),
    requestRotation,
    becomesHealthy,
    readUri: async () => decode((await admin.get(`${secrets}/${applied.login.metadata.name}`)).data.uri),
    logIn: async (uri: string) => (await connectTo(server, uri)).close(),
    deleteSecret: (name: string) => admin.remove(`${secrets}/${name}`),
    run: (program: string, ...args: readonly string[]) =>
      command(join(site.plugins.bin, program), [...args, '-n', id, `--kubeconfig=${plane.kubeconfig}`], {
        env: { PATH: `${dirname(plane.binaries.kubectl)}:${process.env.PATH}` },
      }),
    /** Leaves only Git and the database. */
    async loseCluster(): Promise<void> {
      await deleteAll()
      await until(async () => expect(await kubelet.listPods()).toEqual([]))
      await admin.remove(secrets)
    },
  }
}
