/**
 * A real API server on which docs/installation/upgrading.md is followed, from a clone of this build and a clone of the last release.
 * There is no node, so the three components run as processes.
 */
import { cp, mkdtemp, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'vitest'
import { edit, onLoopback, reportPods, succeed } from '../../support/control-plane/stand-ins.ts'
import { type ControlPlane, startControlPlane } from '../../support/control-plane/start.ts'
import { adminOf } from '../../support/kube.ts'
import { type Followed, follow } from '../../support/pages/follow.ts'
import { freePorts } from '../../support/processes/ports.ts'
import { LAST_RELEASE, type Version } from '../../support/tools/releases.ts'
import { folderOf } from '../builds.ts'
import { imageOf, runDeployments } from '../deployments.ts'
import { openShell } from '../installation.ts'

export type Cluster = Awaited<ReturnType<typeof startCluster>>

async function openClone(plane: ControlPlane, version: Version, port: number): Promise<Followed> {
  const clone = await follow('docs/installation/upgrading.md', plane)
  const deploy = join(clone.folder, 'deploy')
  await rm(deploy, { recursive: true })
  await cp(join(folderOf(version), 'deploy'), deploy, { recursive: true })
  const image = `\n    newName: ${imageOf(version)}\n    newTag:`
  await edit(join(deploy, 'image/kustomization.yaml'), '\n    newTag:', image)
  await onLoopback(clone.folder, port)
  return clone
}

export async function startCluster() {
  const [port = 0] = await freePorts(1)
  const plane = await startControlPlane({
    isPlain: true,
    controllerManagerFlags: ['--controllers=replicaset-controller'],
  })
  const admin = adminOf(plane.adminFetch)
  const deployments = runDeployments(plane, port)
  const stopReporting = reportPods(plane)
  const newClone = await openClone(plane, 'today', port)
  const oldClone = await openClone(plane, LAST_RELEASE, port)
  let bash: Awaited<ReturnType<typeof openShell>>

  /** Restarts the components, expects that their Deployments specify this version, and switches to its commands. */
  async function switchTo(version: Version): Promise<void> {
    expect(await deployments.restart()).toEqual([version, version, version])
    const folder = await mkdtemp(join(plane.folder, 'shell.'))
    const variables = { NAMESPACE: 'db', KUBECONFIG: plane.kubeconfig }
    bash = await openShell(folder, version, variables)
  }

  async function installRelease(): Promise<void> {
    await succeed(plane, ['apply', '-k', join(oldClone.folder, 'deploy/complete')])
    await succeed(plane, ['wait', '--for=condition=Established', 'crd', '--all'])
    await switchTo(LAST_RELEASE)
    for (const name of ['db', 'shop']) await admin.create('/api/v1/namespaces', { metadata: { name } })
  }

  /** Runs a line with the commands of the installed version. */
  async function run(line: string): Promise<string> {
    const { code, stdout, stderr } = await bash('-c', line)
    expect(code, `${line}: ${stderr}`).toBe(0)
    return stdout
  }

  async function stop(): Promise<void> {
    await Promise.allSettled([stopReporting(), deployments.stop()])
    await plane.stop()
    await Promise.all([newClone.remove(), oldClone.remove()])
  }
  const stopOperator = () => deployments.stopOne('mintonce-operator')
  return { plane, admin, newClone, oldClone, installRelease, switchTo, run, stopOperator, stop }
}
