/**
 * Checks the path from kube-apiserver to the mint service: the certificates, the Service, the APIService and a real
 * request.
 */

import type { V1Deployment } from '@kubernetes/client-node'
import { decodeData, shellWord, toTimestamp } from '../../src/core/text.ts'
import { parseBundle } from '../../src/node/tls.ts'
import { type ClusterReader, ReadError } from '../shared/cluster/reader.ts'
import { type Check, type CheckResult, error, fine, orOk, skipped, warning } from './finding.ts'
import {
  type Installation,
  KUBECTL,
  listChosenBindings,
  NAMESPACE,
  restore,
  setting,
} from './installation.ts'

/** The checks whose errors would explain why the API does not respond. The report then names that error as the cause. */
export const SERVING: readonly Check[] = [
  'aggregation',
  'front-proxy',
  'network',
  'rights',
  'certificate',
  'pods',
  'ca-bundle',
]
const RENEWAL_MARGIN_MS = 14 * 86_400_000

const parseCertificates = (base64: string | undefined) => parseBundle(decodeData(base64) ?? '')

/** What a caBundle must have signed: mintonce's own CA, or the chain that cert-manager issued. */
async function readChain(reader: ClusterReader, installation: Installation) {
  const own = setting(installation, 'MINTONCE_TLS_CA_SECRET')?.split('/')[1]
  const mounted = installation.template.spec?.volumes?.find(({ name }) => name === 'tls')?.secret?.secretName
  const name = own ?? mounted ?? 'mintonce-apiserver-tls'
  const secret = await reader.get('v1/secrets', name, NAMESPACE)
  return {
    name,
    isOwn: Boolean(own),
    secret,
    chain: parseCertificates(secret?.data?.[own ? 'ca.crt' : 'tls.crt']),
  }
}

export async function checkCertificate(
  reader: ClusterReader,
  installation: Installation,
): Promise<readonly CheckResult[]> {
  const { name, isOwn, secret, chain } = await readChain(reader, installation)
  const object = `secret/${name}`
  const renew = isOwn
    ? `${KUBECTL} patch secret ${shellWord(name)} -p '{"data":null}' # the pods make a new CA`
    : `${KUBECTL} describe certificates.cert-manager.io # cert-manager must run, and issue it`
  if (!secret && isOwn)
    return [
      error(
        'ObjectMissing',
        object,
        'is missing, and the pods keep their CA in it',
        restore(installation, `${KUBECTL} create secret generic ${shellWord(name)}`),
      ),
    ]
  // The first pod fills it.
  if (isOwn && !secret?.data)
    return [warning('NoCaYet', object, 'holds no CA yet', 'wait for a pod to start')]
  if (chain.length === 0)
    return [error('NoCertificate', object, secret ? 'holds no certificate' : 'is missing', renew)]
  const ending = chain.flatMap(({ validFromDate, validToDate }) => {
    const [from, to] = [validFromDate.getTime(), validToDate.getTime()]
    if (to < Date.now())
      return error('CertificateExpired', object, `its certificate expired at ${toTimestamp(to)}`, renew)
    const isLate = to - Date.now() < Math.min(RENEWAL_MARGIN_MS, (to - from) / 6)
    return isLate
      ? warning(
          'CertificateNotRenewed',
          object,
          `its certificate was not renewed, and expires at ${toTimestamp(to)}`,
          renew,
        )
      : []
  })
  return orOk(object, ending)
}

export async function checkCaBundles(
  reader: ClusterReader,
  installation: Installation,
): Promise<readonly CheckResult[]> {
  const { name, isOwn, chain } = await readChain(reader, installation)
  if (chain.length === 0) return []
  const { apiService } = installation
  const bundles: [string, string | undefined][] = apiService
    ? [[`apiservice/${apiService.metadata?.name}`, apiService.spec?.caBundle]]
    : []
  for (const kind of setting(installation, 'MINTONCE_ADMISSION_PORT')
    ? (['validating', 'mutating'] as const)
    : []) {
    const found = await reader.get(`admissionregistration.k8s.io/v1/${kind}webhookconfigurations`, 'mintonce')
    for (const { clientConfig } of found?.webhooks ?? [])
      bundles.push([`${kind}webhookconfiguration/mintonce`, clientConfig.caBundle])
  }
  return bundles.map(([object, bundle]) => {
    const cas = parseCertificates(bundle).filter(({ validToDate }) => validToDate.getTime() > Date.now())
    if (cas.some((ca) => chain.some((certificate) => certificate.verify(ca.publicKey)))) return fine(object)
    const problem = bundle
      ? `its caBundle does not match the Secret ${name}, or has expired`
      : 'it has no caBundle'
    return isOwn
      ? error(
          'CaBundleWrong',
          object,
          problem,
          'remove caBundle from your manifests, and let your GitOps tool ignore it: the pods write it within seconds',
          ['rights', 'network', 'pods'],
        )
      : error(
          'CaBundleWrong',
          object,
          problem,
          `run cert-manager's cainjector, and give this object the annotation cert-manager.io/inject-ca-from: ${NAMESPACE}/mintonce-apiserver`,
        )
  })
}

export async function checkApi(
  reader: ClusterReader,
  installation: Installation,
  deployment: V1Deployment,
  namespace?: string,
) {
  const { apiService, group, template } = installation
  const object = `apiservice/v1alpha1.${group}`
  if (!apiService) return [error('ObjectMissing', object, 'is missing', restore(installation))]
  const name = apiService.spec?.service?.name ?? 'mintonce-apiserver'
  const service = await reader.get('v1/services', name, NAMESPACE)
  if (!service) return [error('ObjectMissing', `service/${name}`, 'is missing', restore(installation))]
  const strays = Object.entries(service.spec?.selector ?? {}).filter(
    ([key, value]) => template.metadata?.labels?.[key] !== value,
  )
  if (strays.length > 0) {
    const patch = JSON.stringify([
      { op: 'replace', path: '/spec/selector', value: deployment.spec?.selector.matchLabels },
    ])
    const problem = `has no endpoints: it selects ${strays.map((pair) => pair.join('='))}, which the pods lack`
    return [
      error(
        'NoEndpoints',
        `service/${name}`,
        problem,
        `${KUBECTL} patch service ${shellWord(name)} --type=json -p ${shellWord(patch)}`,
      ),
    ]
  }
  const available = apiService.status?.conditions?.find(({ type }) => type === 'Available')
  // A list fails at first in a namespace that the mint service has just lost, as after restricting the installation.
  if (available?.status === 'True')
    return checkRequest(
      reader,
      group,
      namespace ?? (await listChosenBindings(reader))[0]?.metadata?.namespace,
    )
  const { reason = 'no status', message = '' } = available ?? {}
  if (reason !== 'FailedDiscoveryCheck' || message.includes('bad status'))
    return [
      error(
        'Unavailable',
        object,
        `is not available (${reason}): ${message}`,
        `${KUBECTL} describe service ${shellWord(name)}`,
        SERVING,
      ),
    ]
  const remedy = `let the control plane reach port ${setting(installation, 'PORT')} of the pods, in your firewall and NetworkPolicies; or ${MOVE_PORT}, or ${USE_HOST_NETWORK}`
  return [
    error('Unreachable', object, `the control plane cannot reach the pods: ${message}`, remedy, SERVING),
  ]
}

export const MOVE_PORT = 'add the component deploy/port-10250 (Helm: --set port=10250)'
export const USE_HOST_NETWORK = 'add the component deploy/host-network (Helm: --set hostNetwork=true)'

/**
 * Checks the API by listing Credentials, which exercises the certificates, the front proxy, an access review and a read
 * of Secrets.
 */
export async function checkRequest(
  reader: ClusterReader,
  group: string,
  namespace = NAMESPACE,
): Promise<readonly CheckResult[]> {
  const object = `the API ${group}`
  try {
    const list = await reader.path(`/apis/${group}/v1alpha1/namespaces/${namespace}/credentials?limit=1`)
    if (list) return [fine(object)]
    return [
      skipped(
        'NotInstalled',
        object,
        'the cluster does not serve it',
        'install mintonce, unless it runs on Knative or as a worker: in that case, run doctor with --server and --token-command or --token-file',
      ),
    ]
  } catch (cause) {
    if (!(cause instanceof ReadError)) throw cause
    const { status, message, permission } = cause
    if (permission) {
      const problem = `you may not list credentials.${group} in namespace ${namespace}`
      return [
        {
          ...skipped('Forbidden', object, problem, 'ask for the ClusterRole mintonce:view'),
          subject: permission,
        },
      ]
    }
    const remedy =
      status === 401
        ? `${KUBECTL} logs deployment/mintonce-apiserver # front_proxy_not_allowed or client_certificate_untrusted names the certificate that it rejects`
        : `${KUBECTL} logs deployment/mintonce-apiserver`
    return [error('RequestFailed', object, message, remedy, SERVING)]
  }
}
