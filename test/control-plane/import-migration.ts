/** One running application that a test takes through an import, for each way in which an old password is revoked. */
import { readFile } from 'node:fs/promises'
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest'
import { LOGIN_API_VERSION } from '../../src/k8s/crds/login.ts'
import { type Login, runOnce } from '../support/databases/server.ts'
import type { Anything } from '../support/kube.ts'
import { type PrintedStep, stepsIn } from '../support/pages/import-steps.ts'
import { deploy } from './import-application.ts'
import { enter, type Host, type Layout } from './import-layout.ts'
import { MYSQL, startMysqlHost } from './import-mysql.ts'
import { POSTGRESQL, startPostgresqlHost } from './import-postgresql.ts'
import {
  type Cluster,
  createNamespace,
  importLineOf,
  NO_LOGIN,
  pathOf,
  run,
  type Shop,
  startCluster,
} from './import-shop.ts'

export type Strategy = 'alternate' | 'keep' | 'dual-password'

export type Migration = Awaited<ReturnType<typeof startApplication>>

/** Registers the hooks for the cluster and its two servers. The result starts an application for one test. */
export function setUpMigrations() {
  const running = {} as { cluster: Cluster; postgresql: Host; mariadb: Host }
  let count = 0
  beforeAll(async () => {
    running.cluster = await startCluster()
    running.postgresql = await startPostgresqlHost('debian')
    running.mariadb = await startMysqlHost('mariadb')
  })
  afterAll(async () => {
    await running.cluster?.stop()
    await Promise.all([running.postgresql?.server.stop(), running.mariadb?.server.stop()])
  })

  return (
    strategy: Strategy,
    changeLogin?: (shop: Shop, login: Login) => Promise<Login>,
    name = `shop${++count}x`,
  ) => {
    const [host, family] =
      strategy === 'dual-password' ? [running.mariadb, MYSQL] : [running.postgresql, POSTGRESQL]
    const shop = { cluster: running.cluster, host, family, name, database: name }
    return startApplication(shop, strategy, changeLogin)
  }
}

async function startApplication(
  shop: Shop,
  strategy: Strategy,
  changeLogin = async (_: Shop, login: Login) => login,
) {
  const { cluster, host, family, name, database } = shop
  const { admin } = cluster.place
  const [built] = await (family.layouts[0] as Layout).build(host, database)
  const oldCredentials = await changeLogin(shop, built.login)
  await createNamespace(shop)
  const pause = family === MYSQL ? 'DO sleep(0.3)' : 'SELECT pg_sleep(0.3)'
  const statements = ["INSERT INTO customers (name) VALUES ('new')", pause]
  const failures: string[] = []
  // The users of a server share their names, and those of this application are named after it.
  const workload = { name: `${name}-web`, login: oldCredentials, statements }
  const application = await deploy(
    { admin, server: host.server, namespace: name, database },
    workload,
    failures,
  )
  onTestFinished(application.stop)

  const canLogIn = (credentials: Login): Promise<boolean> =>
    enter(host, database, credentials).then(
      (client) => runOnce(client).then(() => true),
      (error) => {
        expect(String(error)).toMatch(NO_LOGIN)
        return false
      },
    )

  return {
    shop,
    application,
    oldCredentials,
    failures,
    canLogIn,
    /** The command line of `mintonce import prepare`, `verify` or `finish`. */
    lineOf: (command: string) => `mintonce import ${command} ${name} ${cluster.flags}`,
    readFile: (file: string) => readFile(pathOf(shop, file), 'utf8'),
    readLogin: async (): Promise<Anything> =>
      (await admin.get(`/apis/${LOGIN_API_VERSION}/namespaces/${name}/logins`)).items[0],

    async plan(flags = strategy === 'keep' ? '--strategy keep' : ''): Promise<readonly PrintedStep[]> {
      return stepsIn(await run(shop, `mintonce ${importLineOf(shop)} ${flags}`))
    },

    /** The old password is dead, and the application works. Only a kept PostgreSQL user has had failed logins. */
    async expectFinished(now: string = strategy): Promise<void> {
      expect(await canLogIn(oldCredentials)).toBe(false)
      await runOnce(await application.newestPod().connect(), ...statements)
      const isExpected = (failure: string) =>
        now === 'keep' && /^login: .*authentication failed/.test(failure)
      expect(failures.filter((failure) => !isExpected(failure))).toEqual([])
    },
  }
}
