/** The pods of the last release, and a clone of each version in which to follow docs/installation/upgrading.md. */
import { cp, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'vitest'
import { parse, stringify } from 'yaml'
import { PATIENT } from '../../support/backends/settings.ts'
import type { Anything } from '../../support/kube.ts'
import { get, kubectl, retry, rolledOut } from '../../support/node/cluster.ts'
import { IMAGES } from '../../support/node/images.ts'
import { open, openWithHelm } from '../../support/node/install.ts'
import { buildRelease, LAST_RELEASE } from '../../support/tools/releases.ts'
import { withoutMintonce, withoutOperator } from '../states.ts'
import { installReleasedChart } from './released-chart.ts'

const PAGE = 'docs/installation/upgrading.md'
/** Two replicas of the mint service, the Login controller and the operator. */
const POD_COUNT = 4

/** Sets the image, and gives the mint service time for an API server that a busy machine has stalled. */
async function customize(deploy: string, image: string): Promise<void> {
  const [newName, newTag] = image.split(':')
  const env = Object.entries(PATIENT).map(([name, value]) => ({ name, value }))
  const target = { kind: 'Deployment', name: 'mintonce-apiserver' }
  const spec = { template: { spec: { containers: [{ name: 'mintonce', env }] } } }
  const patch = JSON.stringify({
    apiVersion: 'apps/v1',
    kind: target.kind,
    metadata: { name: target.name },
    spec,
  })
  const file = join(deploy, 'image/kustomization.yaml')
  const component = parse(await readFile(file, 'utf8'))
  const images = [{ ...component.images[0], newName, newTag }]
  await writeFile(file, stringify({ ...component, images, patches: [{ target, patch }] }))
}

/** The last release's pods, with the page's commands for the tool that has installed them. */
export interface Installation {
  readonly upgrade: () => Promise<unknown>
  readonly rollBack: () => Promise<unknown>
  /** Uninstalls whichever version is running. */
  readonly remove: () => Promise<unknown>
}

async function uninstall(): Promise<void> {
  await withoutOperator()
  await withoutMintonce()
}

/** Replaces whatever is installed. */
export async function installWithKustomize(): Promise<Installation> {
  await uninstall()
  const [current, released] = [await open(PAGE), await open(PAGE)]
  await customize(join(current.folder, 'deploy'), IMAGES.mintonce)

  const deploy = join(released.folder, 'deploy')
  await rm(deploy, { recursive: true })
  await cp(join(await buildRelease(LAST_RELEASE), 'deploy'), deploy, { recursive: true })
  await customize(deploy, IMAGES.released)
  await kubectl('apply -k', join(deploy, 'complete'))
  await rolledOut('mintonce')
  return {
    upgrade: () => current.run('#upgrading-apply'),
    rollBack: () => released.run('#rollback-apply'),
    remove: () => Promise.all([uninstall(), current.remove(), released.remove()]),
  }
}

/** Replaces whatever is installed. */
export async function installWithHelm(): Promise<Installation> {
  await uninstall()
  await installReleasedChart(process.env.KUBECONFIG ?? '', IMAGES.released)
  await rolledOut('mintonce')
  // The page tells the reader to fill in the image and the revision.
  const fillIn = (block: string) => block.replace(/(?<=image=)\S+/, IMAGES.mintonce).replace('REVISION', '1')
  const page = await openWithHelm(PAGE, fillIn)
  return {
    upgrade: () => page.run('#release-upgrading-with-helm'),
    rollBack: () => page.run('#rollback-with-helm'),
    remove: () => page.run('#release-chart').then(uninstall).finally(page.remove),
  }
}

/** Waits until all pods of mintonce name this image. Returns the digest of what the kubelet has started in them. */
export function untilRunning(image: string): Promise<string> {
  return retry(async () => {
    const pods: Anything[] = (await get('-n mintonce pods -l app.kubernetes.io/name=mintonce')).items
    expect(pods.map(({ spec }) => spec.containers[0].image)).toEqual(Array(POD_COUNT).fill(image))
    const containers = pods.map(({ status }) => status.containerStatuses[0])
    const { imageID } = containers[0]
    expect(containers).toMatchObject(Array(POD_COUNT).fill({ ready: true, imageID }))
    return imageID.replace(/.*@/, '')
  })
}
