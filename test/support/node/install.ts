/** Installs and uninstalls mintonce by running the commands of its pages. */
import { readFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { createAuthority } from '../certificates.ts'
import { listEverything } from '../control-plane/list-everything.ts'
import type { Anything } from '../kube.ts'
import { type Followed, follow } from '../pages/follow.ts'
import { command } from '../processes/command.ts'
import { installed } from '../tools/path.ts'
import { program } from '../tools/programs.ts'
import { apply, CREDENTIALS, get, kubectl, patch, retry, TENANT } from './cluster.ts'
import { IMAGES } from './images.ts'
import { inTemporaryFolder } from './platform.ts'

export const API_PODS = '-n mintonce pods -l app.kubernetes.io/component=apiserver'

/** A page, with the image under test in place of the example's, and with the real curl. */
export function open(path: string, replace = (block: string) => block): Promise<Followed> {
  const { KUBECONFIG: kubeconfig = '', TEST_IMAGE: image = '' } = process.env
  const [name, tag] = image.split(/:(?=[^:]+$)/)
  const withImage = (block: string) =>
    block
      .replace(IMAGES.mintonce, image)
      .replace(/newName: registry.*/, `newName: ${name}`)
      .replace(/newTag: .*/, `newTag: "${tag}"`)
  const cluster = { kubeconfig, binaries: { kubectl: installed('kubectl') ?? 'kubectl' } }
  return follow(path, cluster, (block) => `unset -f curl\n${replace(withImage(block))}`, [
    'pods',
    'cluster',
    'served',
  ])
}

/** The same, with Helm on the PATH. */
export async function openWithHelm(path: string, replace: (block: string) => string): Promise<Followed> {
  const helm = dirname(await program('helm'))
  return open(path, (block) => `PATH=$PATH:${helm}\n${replace(block)}`)
}

/** The installation page, with a release's files and chart built. */
export async function openRelease(replace = (block: string) => block): Promise<Followed> {
  const page = await openWithHelm('docs/installation/installing.md', replace)
  await page.run('#release-files')
  return page
}

/** All objects in the cluster except Events, one on each line, as `API_VERSION KIND NAMESPACE/NAME`. */
export async function everything(): Promise<string> {
  const objects = await listEverything((args) => command('kubectl', args))
  return objects
    .map(
      ({ apiVersion, kind, metadata }) =>
        `${apiVersion} ${kind} ${metadata.namespace ?? ''}/${metadata.name}`,
    )
    .join('\n')
}

/** Steps 1 to 5. */
export async function prepareApiService(): Promise<Followed> {
  const page = await open('docs/platform/installing-on-a-platform.md')
  for (const step of ['#apiservice-requirements', '#apiservice-overlay', '#apiservice-crd-patch'] as const)
    await page.run(step)
  return page
}

/** Steps 6 to 8. */
export async function installApiService(page: Followed): Promise<void> {
  await installInStages(page)
  await declareAccounts(page)
}

/** Step 6. */
export async function installInStages(page: Followed): Promise<void> {
  await Promise.all([page.run('#apiservice-pods'), issueCertificate()])
  await Promise.all([
    page.run('#apiservice-apiservice'),
    injectCa('apiservice/v1alpha1.credentials.cozystack.io'),
  ])
  await Promise.all([
    page.run('#apiservice-webhooks'),
    injectCa('validatingwebhookconfiguration/mintonce'),
    injectCa('mutatingwebhookconfiguration/mintonce'),
  ])
}

/** Steps 7 and 8. */
export async function declareAccounts(page: Followed): Promise<void> {
  await page.run('#apiservice-accounts')
  await retry(() => page.run('#apiservice-grant-access'))
  // Discovery and the pods' cache of definitions may be some seconds behind.
  await retry(() => kubectl(`-n ${TENANT} get credentials`))
  await retry(() => kubectl(`create --raw ${CREDENTIALS}/postgres-orders.web/mint?dryRun=All -f -`))
}

/** The page refers to the other installation page for the CRD patch and the accounts. */
export async function installOnKnative(): Promise<Followed> {
  const page = await open('docs/platform/installing-on-a-platform.md')
  for (const step of [
    '#knative-overlay',
    '#apiservice-crd-patch',
    '#knative-install',
    '#apiservice-accounts',
    '#knative-grant-access',
  ] as const)
    await page.run(step)
  // A scheduled sweep would race with the tests that seed an account.
  await patch('-n mintonce cronjob mintonce-sweep', { spec: { suspend: true } })
  return page
}

/** Follows the page for one of the two ways to install. */
export async function uninstall(way: 'knative' | 'deploy/apiserver'): Promise<void> {
  const page = await open('docs/platform/installing-on-a-platform.md', (block) =>
    block.replaceAll(/^.* -k (\S+)$/gm, (line, folder) => (folder === way ? line : '')),
  )
  await page.run('#platform-uninstalling').finally(page.remove)
}

/** Stands in for cert-manager's controller. */
export async function issueCertificate(): Promise<void> {
  const certificate = '-n mintonce certificates.cert-manager.io mintonce-apiserver'
  const { spec, status } = await retry(() => get(certificate))
  if (status !== undefined) return
  await inTemporaryFolder(async (folder) => {
    const authority = await createAuthority(folder, 'ca')
    const { certFile, keyFile } = await authority.serverFor(spec.dnsNames)
    const [ca, crt, key] = await Promise.all(
      [authority.certFile, certFile, keyFile].map((file) => readFile(file, 'base64')),
    )
    const data = { 'ca.crt': ca, 'tls.crt': crt, 'tls.key': key }
    await apply([
      { apiVersion: 'v1', kind: 'Secret', metadata: { name: spec.secretName, namespace: 'mintonce' }, data },
    ])
  })
  await patch(`${certificate} --subresource=status`, {
    status: { conditions: [{ type: 'Ready', status: 'True' }] },
  })
}

/** Stands in for cert-manager's cainjector. */
async function injectCa(object: string): Promise<void> {
  const { metadata, webhooks } = await retry(() => get(object))
  const [namespace, name] = metadata.annotations['cert-manager.io/inject-ca-from'].split('/')
  const { spec } = await get(`-n ${namespace} certificates.cert-manager.io ${name}`)
  const { data } = await get(`-n ${namespace} secret ${spec.secretName}`)
  const places: string[] = webhooks?.map(
    (_: Anything, index: number) => `/webhooks/${index}/clientConfig`,
  ) ?? ['/spec']
  const changes = places.map((place) => ({ op: 'add', path: `${place}/caBundle`, value: data['ca.crt'] }))
  await kubectl(`patch ${object} --type=json -p`, JSON.stringify(changes))
}

/** Runs the sweep's CronJob now, and returns its log. Throws when the Job fails. */
export async function sweep(): Promise<string> {
  const job = `sweep-${Date.now()}`
  await kubectl(`-n mintonce create job ${job} --from=cronjob/mintonce-sweep`)
  await kubectl(`-n mintonce wait job/${job} --timeout=3m --for=jsonpath={.status.conditions[0].type}`)
  const [log, { status }] = await Promise.all([
    kubectl(`-n mintonce logs job/${job}`),
    get(`-n mintonce job ${job}`),
  ])
  if (/^Fail/.test(status.conditions[0].type)) throw new Error(log)
  return log
}
