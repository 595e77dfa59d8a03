/** Installs the helper that delivers passwords, and reads what it writes. */
import { writeFile } from 'node:fs/promises'
import { join, relative } from 'node:path'
import { expect } from 'vitest'
import { get, kubectl, retry } from './cluster.ts'
import { inTemporaryFolder } from './platform.ts'

type Folder = 'deploy/logins' | 'knative/logins'

export const LOGIN_CONTROLLER_PODS = '-n mintonce pods -l app.kubernetes.io/component=logins'

const pathOf = (folder: Folder) => join(import.meta.dirname, '../../..', folder)

/** `kubectl apply -k`, through an overlay that only names the image under test. */
export async function installLoginController(folder: Folder): Promise<void> {
  const [newName, newTag] = (process.env.TEST_IMAGE ?? '').split(/:(?=[^:]+$)/)
  await inTemporaryFolder(async (overlay) => {
    const resources = [relative(overlay, pathOf(folder))]
    const images = [{ name: 'ghcr.io/mintonce/mintonce', newName, newTag }]
    await writeFile(join(overlay, 'kustomization.yaml'), JSON.stringify({ resources, images }))
    await kubectl('apply -k', overlay)
  })
  await retry(() => kubectl('wait --for=condition=Established crd/logins.delivery.credentials.cozystack.io'))
}

/** Removes the CRD too, and so every Login. */
export const uninstallLoginController = (folder: Folder): Promise<string> =>
  kubectl('delete --ignore-not-found --cascade=foreground --timeout=3m -k', pathOf(folder))

/** Removes the namespaces that the examples use, and keeps mintonce. */
export async function removeExamples(): Promise<void> {
  // CloudNativePG's pods have a grace period of 30 minutes. If the namespace controller finds one, it waits for its next
  // resync, which can be five minutes away.
  if (await kubectl('get --ignore-not-found crd clusters.postgresql.cnpg.io')) {
    await kubectl('-n db delete clusters.postgresql.cnpg.io --all')
    await kubectl('-n db delete --ignore-not-found --grace-period=1 --timeout=5m pods -l cnpg.io/cluster')
  }
  await kubectl('delete --ignore-not-found --timeout=5m namespace shop db')
}

/** Removes the Login controller and the examples. */
export async function uninstallLogins(): Promise<void> {
  await uninstallLoginController('deploy/logins')
  await removeExamples()
}

/** Waits until the Login is ready after exactly `revision` deliveries. Returns the values in its Secret. */
export async function delivered(namespace: string, name: string, revision: number) {
  const { spec } = await retry(async () => {
    const login = await get(`-n ${namespace} login ${name}`)
    expect(login.status, login.status.conditions?.[0].message).toMatchObject({
      observedGeneration: login.metadata.generation,
      active: { revision },
    })
    expect(login.status.conditions[0]).toMatchObject({ type: 'Ready', status: 'True' })
    return login
  })
  const { data } = await get(`-n ${namespace} secret ${spec.secret.name}`)
  return { username: atob(data.username), password: atob(data.password), url: atob(data.DATABASE_URL ?? '') }
}
