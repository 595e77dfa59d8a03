import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { VERSION } from '../../src/version.ts'
import { exampleDefinitions } from '../support/backends/manifests.ts'
import { forkedDefinitions } from '../support/control-plane/cozystack.ts'
import { applyPlatform } from '../support/control-plane/platform.ts'
import { build } from '../support/control-plane/shipped.ts'
import { read, succeed } from '../support/control-plane/stand-ins.ts'
import { type ControlPlane, startControlPlane } from '../support/control-plane/start.ts'
import { eventually } from '../support/eventually.ts'
import { type Anything, adminOf, decode } from '../support/kube.ts'
import { codeOf } from '../support/pages/code.ts'
import { type Followed, follow } from '../support/pages/follow.ts'
import { accepts } from '../support/passwords/verify.ts'
import { command } from '../support/processes/command.ts'
import { wiringOf } from '../support/samples/wiring.ts'
import { releasePath, statusOf, storeRevision } from './convert-flux.ts'
import { type Run, startPart } from './convert-place.ts'

const TENANT = 'tenant-acme'
/** By release: the legacy passwords. */
const PASSWORDS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'postgres-orders': { web: 'old password of web', report: 'old password of report' },
  'mariadb-shop': { app: 'old password of app' },
  'clickhouse-events': { etl: 'old password of etl' },
}
const RELEASES = Object.keys(PASSWORDS)
/** Whose passwords are not there at first. */
const LATE = 'mariadb-shop'

describe('docs/platform/converting-applications.md', () => {
  let plane: ControlPlane
  let page: Followed

  beforeAll(async () => {
    plane = await startControlPlane()
    await applyPlatform(plane)
    await plane.apply(await build('deploy/base', plane))
    for (const [release, passwords] of Object.entries(PASSWORDS)) {
      if (release !== LATE) await plane.apply([credentialsOf(release, passwords)])
      await deployed(release, '1.0.0', 1)
    }
    page = await follow('docs/platform/converting-applications.md', plane, (block) =>
      `export PATH="$PWD/bin:$PATH"\n${block}`.replace('npm ci && ', ''),
    )
  })
  afterAll(async () => {
    await page?.remove()
    await plane?.stop()
  })

  /** For Flux. */
  async function deployed(release: string, chartVersion: string, version: number): Promise<void> {
    const path = releasePath({ namespace: TENANT, name: release })
    const admin = adminOf(plane.adminFetch)
    if (version > 1) await storeRevision(admin, await admin.get(path), version)
    await admin.change(`${path}/status`, (object) => {
      object.status = {
        ...statusOf({ namespace: TENANT, name: release }, chartVersion, version),
        observedGeneration: object.metadata.generation,
      }
    })
  }

  const mintRoles = async () =>
    Object.keys((await read(plane, 'clusterrole', 'mintonce:mint')).metadata.labels).filter((label) =>
      label.startsWith('rbac.cozystack.io/'),
    )

  test('1. the definitions are valid, the overlays exist, and minting is disabled', async () => {
    const printed = await page.run('#convert-before')
    expect(printed).toMatch(/mintonce convert hook/)
    for (const kind of ['Postgres', 'MariaDB', 'ClickHouse']) expect(printed).toContain(kind)
    expect(await mintRoles()).toEqual([])
  })

  test("the key root is removed from a MariaDB's users, and the others stay", async () => {
    const release = ['helmrelease', 'mariadb-shop', '-n', TENANT]
    const withRoot = '{"spec":{"values":{"users":{"root":{"password":"chosen"}}}}}'
    await succeed(plane, ['patch', ...release, '--type=merge', '--patch', withRoot])
    await page.run('#convert-mariadb-root')
    expect(Object.keys((await read(plane, ...release)).spec.values.users)).toEqual(['app'])
    await deployed('mariadb-shop', '1.0.0', 1)
  })

  test("Redis's password is found with `legacy`, and not without it", async () => {
    const metadata = { name: 'redis-cache-auth', namespace: TENANT }
    await plane.apply([{ apiVersion: 'v1', kind: 'Secret', metadata, stringData: { password: 'old' } }])
    const dryRun = async (definition: string) => {
      const file = join(page.folder, 'redis.yaml')
      await writeFile(file, definition)
      const flags = [
        `--kubeconfig=${plane.kubeconfig}`,
        `--definitions=${file}`,
        '--platform-namespace=mintonce',
      ]
      const cli = join(page.folder, 'dist/cli.js')
      const { stdout, stderr } = await command(process.execPath, [
        cli,
        'convert',
        'hook',
        ...flags,
        '--dry-run',
      ])
      return stdout + stderr
    }
    const definition = codeOf('#convert-redis')
    expect(await dryRun(definition)).toMatch(/redis-cache\.default\.account +created with the value/)
    expect(await dryRun(definition.replace(/^ +legacy: .*\n/m, ''))).toMatch(
      /redis-cache +CredentialsMissing/,
    )
  })

  test('2. a dry run reports the planned changes and writes nothing', async () => {
    const printed = await page.run('#convert-hook-dry')
    expect(printed.match(/created with the value of the existing password$/gm)).toHaveLength(3)
    expect(await succeed(plane, ['get', 'secrets', '-n', TENANT, '-o', 'name'])).not.toContain('.account')
  })

  test('2. the hook converts the releases as documented', async () => {
    await page.run('#convert-hook')
    const job = await read(plane, 'job/mintonce-convert-hook', '-n', 'mintonce')
    expect(job.spec.template.spec.containers[0].image).toBe(`registry.example.org/mintonce:${VERSION}`)
    const hook = async () => {
      const { code, output } = await finish(await startPart(plane, 'hook'))
      expect({ code, output }).toMatchObject({ code: 0 })
      return page.run('#convert-look-at-it')
    }
    const shown = await hook()
    for (const release of RELEASES)
      expect(shown).toMatch(new RegExp(`^${TENANT}\\.${release} \\{.*"1.0.0"`, 'm'))
    expect(shown).toMatch(
      new RegExp(`^${TENANT}\\.${LATE} \\{.*"skipped":\\[\\{"cause":"CredentialsMissing"`, 'm'),
    )
    expect(shown).toMatch(new RegExp(`ConversionSkipped .*${LATE} .*CredentialsMissing: `))
    expect(shown.match(/\.account +Migrated$/gm)).toHaveLength(3)
    // As its hint says: restored, and run again.
    await plane.apply([credentialsOf(LATE, PASSWORDS[LATE] ?? {})])
    expect((await hook()).match(/\.account +Migrated$/gm)).toHaveLength(4)
  })

  test('every old password matches its stored verifier', async () => {
    for (const [release, passwords] of Object.entries(PASSWORDS)) {
      for (const [user, password] of Object.entries(passwords)) {
        const { data } = await read(plane, 'secret', `${release}.${user}.account`, '-n', TENANT)
        expect(accepts(decode(data.password), password)).toBe(true)
      }
    }
  })

  test('3. each definition gets its block as an annotation', async () => {
    await page.run('#convert-declare')
    for (const { metadata, spec } of exampleDefinitions().slice(0, 3) as readonly Anything[]) {
      const { annotations } = (await read(plane, 'applicationdefinition', metadata.name)).metadata
      expect(JSON.parse(annotations['credentials.cozystack.io/definition'])).toEqual(spec.credentials)
    }
  })

  test('4. the check finds a Role that covers every Secret, which the job would miss', async () => {
    const inTenant = (line: string) => succeed(plane, [...line.split(' '), '-n', TENANT])
    expect(await page.run('#convert-who-reads')).not.toContain('yes')
    await inTenant('create role all-secrets --verb=get --resource=secrets')
    await inTenant(`create rolebinding all-secrets --role=all-secrets --group=${TENANT}-use`)
    await eventually('the binding counts', async () => (await page.run('#convert-who-reads')).includes('yes'))
    expect(await page.run('#convert-who-reads')).toBe(
      'view: no\nuse: yes\nadmin: no\nsuper-admin: no\nServiceAccount: no\n',
    )
  })

  test('4. the switch can be watched', async () => {
    // For admission, which does not run here.
    await adminOf(plane.adminFetch).change(
      releasePath({ namespace: TENANT, name: 'clickhouse-events' }),
      ({ spec }) => {
        spec.valuesFrom = wiringOf('clickhouse-events', ['etl'])
      },
    )
    await plane.apply(forkedDefinitions())
    for (const release of RELEASES) {
      const label = 'internal.cozystack.io/tenantresource=false'
      await succeed(plane, ['label', 'secret', `${release}-credentials`, '-n', TENANT, label, '--overwrite'])
      await deployed(release, '2.0.0', 2)
    }
    const shown = await page.run('#convert-switch')
    for (const release of RELEASES) expect(shown).toMatch(new RegExp(`${release} +2\\.0\\.0 +True$`, 'm'))
  })

  test('5. the job removes the plaintext passwords after a dry run', async () => {
    const printed = await page.run('#convert-job')
    for (const release of RELEASES) expect(printed).toContain(release)
    expect(await read(plane, 'secret', 'postgres-orders-credentials', '-n', TENANT)).toBeDefined()
    const { code, output } = await finish(await startPart(plane, 'job'))
    expect({ code, output }).toMatchObject({ code: 0 })
    const left = await succeed(plane, ['get', 'secrets', '-n', TENANT, '-o', 'name'])
    expect(left).not.toContain('-credentials')
  })

  test('6. nothing is left, and the permissions for the conversion are removed', async () => {
    const shown = await page.run('#convert-check')
    for (const line of [
      'nothing was left out',
      'no rotation is under way',
      'nothing is suspended',
      'none is readable',
    ]) {
      expect(shown).toMatch(new RegExp(`^${line}$`, 'm'))
    }
    expect(await mintRoles()).toEqual([
      'rbac.cozystack.io/aggregate-to-tenant',
      'rbac.cozystack.io/aggregate-to-tenant-admin',
    ])
    const kinds =
      'clusterroles,clusterrolebindings,validatingadmissionpolicies,validatingadmissionpolicybindings'
    expect(await succeed(plane, ['get', kinds, '-o', 'name'])).not.toContain('convert')
    expect(await read(plane, 'configmap', 'credential-conversion', '-n', 'mintonce')).toBeDefined()
  })

  test('every command on the page was run', () => {
    expect(page.left()).toEqual([])
  })
})

const finish = async (run: Run) => ({ code: await run.ended, output: run.output() })

const credentialsOf = (release: string, passwords: Readonly<Record<string, string>>) => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: {
    name: `${release}-credentials`,
    namespace: TENANT,
    labels: { 'internal.cozystack.io/tenantresource': 'true' },
  },
  stringData: passwords,
})
