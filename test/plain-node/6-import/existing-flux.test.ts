/** Flux's helm-controller applies the post-renderer that `mintonce import` writes for a HelmRelease. */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { apply, get, kubectl, patch, retry } from '../../support/node/cluster.ts'
import { removeExamples } from '../../support/node/logins.ts'
import { installFlux, publish, uninstallFlux } from '../../support/node/platform.ts'
import { codeOf } from '../../support/pages/code.ts'
import { stepsIn } from '../../support/pages/import-steps.ts'
import { succeed } from '../../support/processes/command.ts'
import { asSuperuser, psql, startPostgresql } from '../existing/postgresql.ts'
import { followSteps, paste } from '../existing/steps.ts'
import { withOperator } from '../states.ts'

const PASSWORD = 'first-password-of-app'
const RELEASE = '-n shop helmrelease web'

let folder: string

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'mintonce-import.'))
  await succeed('helm', [
    'package',
    '--destination',
    folder,
    join(import.meta.dirname, '../existing/flux-chart'),
  ])
  await removeExamples()
  await installFlux(folder)
  await Promise.all([withOperator(), startPostgresql(), publish('ordered', folder, 'ordered', '1.0.0')])
})
afterAll(async () => {
  // The namespace `shop` goes first, because helm-controller must remove the finalizer of its HelmRelease.
  await removeExamples()
  await uninstallFlux()
  await rm(folder, { recursive: true, force: true })
})

/** Waits until Flux has deployed the current spec. Returns the user as which the pod has logged in. */
const deployedUser = (): Promise<string> =>
  retry(async () => {
    const { metadata, status } = await get(RELEASE)
    expect(status.conditions).toContainEqual(
      expect.objectContaining({ type: 'Ready', status: 'True', observedGeneration: metadata.generation }),
    )
    await kubectl('-n shop rollout status --timeout=3m deployment/web')
    expect((await get('-n shop pods')).items).toHaveLength(1)
    return (await kubectl('-n shop exec deployment/web -c main -- cat /scratch/result')).trim()
  })

test('the post-renderer keeps the order of the init containers, and lasts through a rotation and an upgrade', {
  timeout: 900_000,
}, async () => {
  expect(
    await asSuperuser(
      'postgres',
      `create role app login password '${PASSWORD}'`,
      'create database shop owner app',
    ),
  ).toBe('')
  await kubectl('create namespace shop')
  const spec = {
    interval: '5m',
    chartRef: { kind: 'OCIRepository', name: 'ordered', namespace: 'toolbox' },
    uninstall: { disableWait: true },
    values: { password: PASSWORD, build: 1 },
  }
  await apply([
    {
      apiVersion: 'helm.toolkit.fluxcd.io/v2',
      kind: 'HelmRelease',
      metadata: { namespace: 'shop', name: 'web' },
      spec,
    },
  ])
  expect(await deployedUser()).toBe('app')

  const steps = stepsIn(await paste(folder, codeOf('#existing-import')))
  expect(steps.at(-2)?.title).toContain('shop/flux/shop.web.yaml')
  await followSteps(folder, steps.slice(0, -2))
  await paste(folder, `kubectl patch ${RELEASE} --type=merge --patch-file shop/flux/shop.web.yaml`)
  await paste(folder, codeOf('#existing-flux-force'))
  await kubectl(`wait ${RELEASE} --for=jsonpath={.status.history[0].version}=2 --timeout=3m`)
  expect(await deployedUser()).toBe('web-a')

  await followSteps(folder, steps.slice(-1))
  expect(await psql(`postgresql://app:${PASSWORD}@127.0.0.1/shop`, 'select')).toContain('FATAL')

  await paste(folder, 'mintonce rotate web-login -n shop --wait')
  await patch(RELEASE, { spec: { values: { password: 'placeholder', build: 2 } } })
  expect(await deployedUser()).toBe('web-b')
})
