import { nameAccounts } from '../../credentials/release-accounts.ts'
import { resolveDeclared } from '../../definitions/resolve.ts'
import type { CredentialRules } from '../../definitions/rules.ts'
import type { CallOptions } from '../../k8s/kube.ts'
import type { HelmRelease } from '../../k8s/objects.ts'
import { type ReadSecrets, readSecrets } from '../holders.ts'
import { type AdmissionServices, applicationServed } from './served.ts'
import type { Review } from './verdict.ts'

/**
 * Prefetches the account Secrets that an update will probably need, while the definitions are being read.
 * Guesses from the cached rules, and reads nothing if they are missing or not `wanted`. The decision itself
 * uses fresh rules.
 */
export async function readAhead(
  { kube, definitions }: AdmissionServices,
  { namespace, object, oldObject }: Review,
  wanted: (rules: CredentialRules) => boolean,
  options: CallOptions,
): Promise<ReadSecrets> {
  const application = applicationServed(object)
  const known = application && definitions.atHand()?.rulesFor(application.kind)
  const rules = known?.ok ? known.value : undefined
  if (object === undefined || oldObject === undefined || rules?.declaredBy === undefined || !wanted(rules)) {
    return new Map()
  }
  const [names, before] = await Promise.all([secretNames(rules, object), secretNames(rules, oldObject)])
  return readSecrets(
    kube,
    namespace,
    names.filter((name) => before.includes(name)),
    options,
  )
}

async function secretNames(rules: CredentialRules, release: HelmRelease): Promise<readonly string[]> {
  const { accounts } = nameAccounts(await resolveDeclared(rules, release), release.metadata.name)
  return accounts.map(({ secretName }) => secretName)
}
