/** `mintonce doctor`: reads a cluster, and reports what is wrong and how to fix it (docs/operations/troubleshooting.md). */

import type { VersionInfo } from '@kubernetes/client-node'
import type { Fetch } from '../../src/core/deps.ts'
import { describeCrash } from '../../src/core/error-code.ts'
import type { AccountSet } from '../../src/k8s/crds/account-set.ts'
import { AGGREGATED_GROUP } from '../kubectl/server/options.ts'
import { type ClusterReader, createClusterReader, ReadError } from '../shared/cluster/reader.ts'
import { checkAccountSets } from './account-sets.ts'
import { checkAccounts } from './accounts.ts'
import { checkAdminLogin } from './admin-logins.ts'
import { checkAdminToken } from './admin-tokens.ts'
import { findObsoleteBindings, warnOfObsoleteBindings } from './bindings.ts'
import { checkClientHost } from './client-hosts.ts'
import {
  checkAggregation,
  checkAuthorization,
  checkFrontProxy,
  checkKubernetes,
  checkProvider,
} from './cluster.ts'
import { checkDefinitions } from './definitions.ts'
import { checkDeletedSets } from './deleted-sets.ts'
import { checkExpiry, checkOverdue } from './expiry.ts'
import {
  arrange,
  type Check,
  type CheckResult,
  error,
  fine,
  type ReportedFinding,
  type ResultOfCheck,
  skipForbidden,
  skipped,
  warning,
} from './finding.ts'
import { checkHelm } from './helm.ts'
import { API_SERVICES, addToChart, findInstallation, type Installation, NAMESPACE } from './installation.ts'
import { namespacesOf, readAccountSets, readLive, readLogins, readSecrets } from './live.ts'
import { checkLogins } from './logins.ts'
import { checkNetwork } from './network/network.ts'
import { checkOrphans } from './orphans.ts'
import {
  checkAccountSetPermissions,
  checkNamespaces,
  checkPermissions,
  checkPolicies,
  checkTeamPermissions,
} from './permissions.ts'
import { checkDeployment, checkMintService } from './pods.ts'
import { checkHardening } from './production/account-set.ts'
import { checkSecretAccess, type Restriction } from './production/secret-access.ts'
import {
  listUnreportedDenials,
  MANUAL_ITEMS,
  OTHER_NAMESPACES,
  UNREAD_ACCOUNT_SETS,
} from './production/unchecked.ts'
import { checkProtection } from './protection.ts'
import { checkServer, type DirectServer, skipServer } from './server.ts'
import { checkApi, checkCaBundles, checkCertificate, checkRequest } from './serving.ts'
import { checkTunnel } from './tunnels.ts'
import { findUnguardedServiceAccounts } from './unguarded.ts'
import { judgeAccounts } from './verdicts.ts'

/** Collects findings. A call that fails aborts only its own check. */
function createReport() {
  const findings: ResultOfCheck[] = []
  async function attempt<T>(check: Check, work: () => Promise<T>): Promise<T | undefined> {
    try {
      return await work()
    } catch (cause) {
      if (!(cause instanceof ReadError)) {
        // The message may quote a value.
        const { error: name, code } = describeCrash(cause)
        findings.push({
          check,
          ...error('Crashed', 'doctor', `this check crashed: ${code ?? name}`, 'please report it'),
        })
        return undefined
      }
      const remark = cause.permission
        ? skipForbidden(cause.permission)
        : error(
            'ReadFailed',
            'the cluster',
            cause.message,
            'check that "kubectl version" works with this kubeconfig, and try again',
          )
      findings.push({ check, ...remark })
      return undefined
    }
  }
  async function run(
    check: Check,
    work: () => Promise<readonly CheckResult[]> | readonly CheckResult[],
  ): Promise<void> {
    for (const remark of (await attempt(check, async () => work())) ?? []) findings.push({ check, ...remark })
  }
  return { findings, attempt, run }
}
type Report = ReturnType<typeof createReport>

interface Options {
  /** The mint service to call directly. Only set with `--server`. */
  readonly server?: DirectServer | undefined
  readonly isProduction?: boolean
}

export async function examine(
  fetch: Fetch,
  namespace: string | undefined,
  { server, isProduction = false }: Options = {},
): Promise<readonly ReportedFinding[]> {
  const denied = new Set<string>()
  const reader = createClusterReader(fetch, (permission) => denied.add(permission))
  const report = createReport()
  const { findings, attempt, run } = report
  const version = await attempt('kubernetes', async () => {
    const answer = await reader.path<VersionInfo>('/version').catch((cause: Error) => {
      // Everybody may read this path, so a rejection is not caused by missing permissions.
      throw new ReadError(cause.message)
    })
    if (!answer?.gitVersion) throw new ReadError('the server is not Kubernetes')
    return answer
  })
  if (!version) return arrange(findings)

  const search = await attempt('installation', async () => ({ installation: await findInstallation(reader) }))
  const installation = search?.installation
  await run('kubernetes', () => checkKubernetes(reader, version, Boolean(installation?.knative)))
  if (search) await examineCluster(reader, report, installation, namespace)
  if (installation) await examineMintService(reader, report, installation, namespace)
  else if (search) {
    await run('installation', () => checkObsoleteApiService(reader))
    await run('installation', () => checkHelm(reader, undefined))
    await run('installation', () => checkProvider(reader, version))
  } else if (!server) await run('api', () => checkRequest(reader, AGGREGATED_GROUP, namespace))
  if (server) await run('api', () => checkServer(server, namespace))
  else if (installation?.knative) await run('api', () => skipServer(installation))
  else if (search && !installation) await run('api', () => checkWorker(reader))
  const objects = await readObjects(reader, report, namespace)
  await examineAccounts(reader, report, objects, installation, namespace)
  const restriction = await examineRestriction(reader, report, namespace ? undefined : objects, installation)
  if (isProduction) await examineProduction(reader, report, restriction, objects.accountSets, namespace)
  else if (installation)
    await run('account-sets', () => checkProtection(reader, installation, objects.accountSets ?? [], warning))
  if (isProduction) await run('production', () => listUnreportedDenials(denied, findings))
  return arrange(findings, { isProduction })
}

/**
 * Warns about obsolete cluster-wide bindings, and returns what is known about the restriction to namespaces. `objects`
 * is undefined if they come from only one namespace.
 */
async function examineRestriction(
  reader: ClusterReader,
  { attempt, run }: Report,
  objects: Objects | undefined,
  installation: Installation | undefined,
): Promise<Restriction> {
  const { secrets, logins, accountSets } = objects ?? {}
  const inventory = secrets && logins && accountSets && { accounts: secrets.accounts, logins, accountSets }
  if (!installation || !inventory) return { installation, inventory, obsoleteBindings: [] }
  const obsoleteBindings =
    (await attempt('namespaces', () => findObsoleteBindings(reader, installation, inventory))) ?? []
  await run('namespaces', () => warnOfObsoleteBindings(obsoleteBindings))
  return { installation, inventory, obsoleteBindings }
}

/** Runs the checks of the production checklist. `accountSets` is undefined if they could not be listed. */
async function examineProduction(
  reader: ClusterReader,
  { run }: Report,
  restriction: Restriction,
  accountSets: readonly AccountSet[] | undefined,
  namespace: string | undefined,
) {
  await run('production', () => checkSecretAccess(reader, restriction))
  await run('production', () => accountSets?.flatMap(checkHardening) ?? [UNREAD_ACCOUNT_SETS])
  await run('production', () => checkProtection(reader, restriction.installation, accountSets ?? [], error))
  await run('production', () => (namespace ? [OTHER_NAMESPACES, MANUAL_ITEMS] : [MANUAL_ITEMS]))
}

async function examineCluster(
  reader: ClusterReader,
  { run }: Report,
  installation: Installation | undefined,
  namespace: string | undefined,
) {
  await run('authorization', () => checkAuthorization(reader))
  if (!installation?.knative) {
    await run('aggregation', () => checkAggregation(reader))
    await run('front-proxy', () => checkFrontProxy(reader, installation))
  }
  await run('network', () => checkNetwork(reader, installation, namespace))
  await run('policies', () => findUnguardedServiceAccounts(reader))
}

async function checkObsoleteApiService(reader: ClusterReader): Promise<readonly CheckResult[]> {
  const name = `v1alpha1.${AGGREGATED_GROUP}`
  const apiService = await reader.get(API_SERVICES, name)
  if (!apiService) return [fine('none in this cluster')]
  const { namespace, name: service = '' } = apiService.spec?.service ?? {}
  const isAvailable = apiService.status?.conditions?.some(
    ({ type, status }) => type === 'Available' && status === 'True',
  )
  if (isAvailable || (namespace && namespace !== NAMESPACE)) {
    const problem = `doctor knows only the shipped names, and this installation is behind the Service ${namespace}/${service}`
    return [
      skipped('UnknownInstallation', `apiservice/${name}`, problem, 'check its pods manually'),
      ...(await checkRequest(reader, AGGREGATED_GROUP)),
    ]
  }
  const problem =
    'the Deployment mintonce/mintonce-apiserver is missing, and an APIService without pods keeps namespaces from being deleted'
  return [
    error(
      'ApiServiceLeftOver',
      `apiservice/${name}`,
      problem,
      `kubectl delete apiservice ${name} # or install mintonce again`,
    ),
  ]
}

/**
 * Reports a skipped request if the mint service seems to run as a worker. A worker has no pods in the cluster, but it
 * needs the ServiceAccount of the mint service.
 */
async function checkWorker(reader: ClusterReader): Promise<readonly CheckResult[]> {
  return (await reader.get('v1/serviceaccounts', 'mintonce', NAMESPACE)) ? skipServer(undefined) : []
}

async function examineMintService(
  reader: ClusterReader,
  { findings, run }: Report,
  installation: Installation,
  namespace?: string,
) {
  const { name, release, deployment, loginController, operator, copies } = installation
  await run('installation', () => [fine(release ? `${name}, Helm release ${release.name}` : name)])
  if (release) await run('installation', () => checkHelm(reader, release.name))
  await run('rights', () => checkPermissions(reader, installation))
  const hasUselessPolicy = findings.some(({ check, level }) => check === 'policies' && level === 'error')
  await run('policies', async () => {
    const remarks = await checkPolicies(reader, installation)
    return hasUselessPolicy ? remarks.filter(({ level }) => level !== 'ok') : remarks
  })
  await run('pods', () => checkMintService(reader, installation))
  if (deployment) {
    await run('certificate', () => checkCertificate(reader, installation))
    await run('ca-bundle', () => checkCaBundles(reader, installation))
    await run('api', () => checkApi(reader, installation, deployment, namespace))
  }
  for (const each of [loginController, ...copies.loginController])
    if (each) await run('helper', () => checkDeployment(reader, each))
  for (const each of [operator, ...copies.operator])
    if (each) await run('operator', () => checkDeployment(reader, each))
}

/** Reads the Secrets, Logins and AccountSets. A list that could not be read is undefined. */
async function readObjects(reader: ClusterReader, { attempt }: Report, namespace: string | undefined) {
  return {
    secrets: await attempt('accounts', () => readSecrets(reader, namespace)),
    logins: await attempt('logins', () => readLogins(reader, namespace)),
    accountSets: await attempt('account-sets', () => readAccountSets(reader, namespace)),
  }
}
type Objects = Awaited<ReturnType<typeof readObjects>>

async function examineAccounts(
  reader: ClusterReader,
  { attempt, run }: Report,
  { secrets, logins, accountSets }: Objects,
  installation?: Installation,
  namespace?: string,
) {
  const { accounts = [], names = [] } = secrets ?? {}
  if (namespace && accounts.length === 0) {
    const missing = error(
      'NamespaceMissing',
      `namespace/${namespace}`,
      'does not exist',
      'correct the name after -n',
    )
    await run('namespaces', async () => ((await reader.get('v1/namespaces', namespace)) ? [] : [missing]))
  }
  // Every finding gets the same list, so that one upgrade does not undo another.
  const chartUpgrade =
    installation && addToChart(installation, namespacesOf([...accounts, ...(accountSets ?? [])]))
  if (installation) {
    await run('namespaces', () => checkNamespaces(reader, installation, namespacesOf(accounts), chartUpgrade))
    await run('expiry', () => checkExpiry(reader, installation, accounts))
    await run('account-sets', () =>
      checkAccountSetPermissions(reader, installation, namespacesOf(accountSets ?? []), chartUpgrade),
    )
    const withTeams = (accountSets ?? []).filter(({ spec }) => spec.teams?.length)
    await run('account-sets', () =>
      checkTeamPermissions(reader, installation, namespacesOf(withTeams), chartUpgrade),
    )
  }
  const judged = await judgeAccounts(accounts, accountSets ?? [])
  await run('overdue', () => checkOverdue(judged, accountSets !== undefined))
  const subjects = {
    accounts,
    names,
    logins: logins ?? [],
    accountSets: accountSets ?? [],
    isWholeCluster: !namespace,
  }
  const live = await attempt('accounts', () =>
    readLive(reader, subjects, (read) => attempt('accounts', read)),
  )
  if (!live) return
  if (secrets) await run('accounts', () => checkAccounts(reader, live, judged))
  if (secrets) await run('definitions', () => checkDefinitions(reader, live, installation, namespace))
  if (accountSets)
    await run('account-sets', () => [
      ...checkAccountSets(live, installation, chartUpgrade),
      ...checkDeletedSets(judged, accountSets),
    ])
  for (const set of accountSets ?? []) {
    await run('account-sets', () => checkTunnel(reader, set))
    await run('account-sets', () => checkAdminToken(reader, set))
    await run('account-sets', () => checkClientHost(reader, set))
    await run('account-sets', () => checkAdminLogin(set, live.input))
  }
  await run('logins', () => checkLogins(live, installation))
  await run('logins', () =>
    checkOrphans(reader, live, { namespace, logins }, (read) => attempt('logins', read)),
  )
}
