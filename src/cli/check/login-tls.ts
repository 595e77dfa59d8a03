/**
 * Warns about containers on which the TLS mode of a Login's accounts has no effect, or that lack the CA for it. If the
 * input cannot show that, as with variables from an object that it does not contain, there is no warning.
 */

import { CA_KEY, checksCertificate } from '../../core/client-tls.ts'
import { type Finding, finding, prefix } from '../../core/finding.ts'
import { own, textAt } from '../../core/json.ts'
import { isSecret } from '../../k8s/pods/spec.ts'
import { dataOf } from '../../k8s/pods/variables.ts'
import { hasPlaceholder } from '../shared/manifests/placeholder.ts'
import { distinct, quote } from '../shared/manifests/sentences.ts'
import {
  describeMissingTls,
  hasTlsSetting,
  isTlsVariable,
  POSTGRESQL_URI,
  RECIPES,
} from '../shared/manifests/tls-settings.ts'
import type { AccountTls } from './account-tls.ts'
import type { Entry } from './entry.ts'
import type { Input } from './input.ts'
import type { LoginManifest } from './login-manifest.ts'
import {
  findRecipients,
  getsWithWholeSecret,
  listNamedKeys,
  mayHaveFile,
  type TlsInputs,
} from './tls-inputs.ts'

/** A container that reads the Secret of a Login. */
interface Client {
  readonly login: LoginManifest
  readonly tls: AccountTls
  /** The container, and those that it may prepare a configuration for. */
  readonly containers: readonly TlsInputs[]
}

/** The folders in which drivers find CAs without an option. */
const TRUST_STORE =
  /\/\.postgresql(\/|$)|^\/etc\/(ssl|pki)(\/certs|\/tls|\/ca-trust|\/?$)|ca-certificates|cacerts/
/** The CA bundles that images come with. */
const SYSTEM_BUNDLE =
  /^\/etc\/(ssl|pki)\/(.+\/)?(ca-certificates\.crt|(tls-)?ca-bundle\.(crt|pem)|cert\.pem)$/

export function warnOfTls(
  login: LoginManifest,
  tls: AccountTls | undefined,
  workloads: readonly Entry[],
  input: Input,
): readonly Finding[] {
  if (!tls) return []
  return workloads.flatMap(({ kind, name, namespace = login.namespace, tlsInputs }) =>
    tlsInputs.flatMap((container) => {
      const containers = [container, ...findRecipients(container, tlsInputs)]
      if (containers.some((each) => maySetTls(each, login, namespace, input))) return []
      const where = `${container.isInit ? 'init ' : ''}container ${quote(container.name)} of ${kind} ${quote(name)}`
      return listUsedKeys(container, login).flatMap((key) => {
        const problem = describeKey(key, { login, tls, containers })
        return problem ? prefix(`${where} reads the key ${quote(key)},`, problem) : []
      })
    }),
  )
}

function maySetTls(
  container: TlsInputs,
  { secretName, data }: LoginManifest,
  namespace: string | undefined,
  input: Input,
): boolean {
  const hasTlsKey = Object.keys(data).some(
    (key) => isTlsVariable(key, textAt(data, key)) && getsWithWholeSecret(container, secretName, key),
  )
  if (container.setsTls || hasTlsKey) return true
  return container.envFrom.some(({ object, prefix }) => {
    if (isSecret(object, secretName)) return false
    const { kind, name } = object
    const [found] = (kind === 'Secret' ? input.secrets : input.configMaps)(name, namespace, 1)
    // `doctor` reads only the names of a cluster's other Secrets.
    if (!found || (kind === 'Secret' && input.isLive)) return true
    const variables = Object.entries(dataOf(kind, found.object))
    return variables.some(([key, value]) => isTlsVariable(prefix + key, value) || hasTlsSetting(value))
  })
}

/**
 * Lists the keys of the Login's Secret that the container uses. One that takes the whole Secret may ignore any key. It
 * is assumed to use those of `spec.secret.data`, unless it selects others by name.
 */
function listUsedKeys(container: TlsInputs, { secretName, data }: LoginManifest): readonly string[] {
  const named = listNamedKeys(container, secretName).filter((key) => key !== CA_KEY)
  if (named.length > 0) return distinct(named)
  return Object.keys(data).filter((key) => getsWithWholeSecret(container, secretName, key))
}

/** Returns a warning about this key, whose message continues a sentence. */
function describeKey(key: string, client: Client): Finding | undefined {
  const { login, tls } = client
  const template = own(login.data, key)
  if (typeof template === 'string')
    return hasPlaceholder(template) ? undefined : describeOwnKey(template, client)
  if (tls.hasOptionsInAddress || (key !== 'uri' && key !== 'jdbc-uri')) return undefined
  if (key === 'uri' && tls.engine !== 'postgresql')
    return finding(
      'TlsNotEnforced',
      'whose TLS option is specific to mysql2, so the connection may be unencrypted or unverified unless the code configures TLS',
      `use the key for your library from ${RECIPES}`,
    )
  // MySQL's JDBC driver reads a CA only from a keystore, so `caFile` does not apply.
  if (tls.engine === 'mysql') return undefined
  return login.spec.secret.caFile ? describeCaFile(client) : describeMissingCaFile(client)
}

function describeOwnKey(template: string, client: Client): Finding | undefined {
  const { login, tls } = client
  const { caFile } = login.spec.secret
  const lack = describeMissingTls(template)
  if (!lack) return caFile && template.includes(`=${caFile}`) ? describeCaFile(client) : undefined
  if (mayFollowMysqlRecipe(template, client)) return undefined
  return finding(
    'TlsNotEnforced',
    `which ${lack}, so the TLS mode ${tls.mode} has no effect unless the code configures TLS`,
    `${adviseOnOwnKey(template, client)} (see ${RECIPES})`,
  )
}

/**
 * Advises how to enable TLS for a key of `spec.secret.data`. It suggests `uri` or `jdbc-uri` only for a PostgreSQL URI
 * whose server is verified, because with `require`, those keys do not suit every library.
 */
function adviseOnOwnKey(template: string, { login, tls }: Client): string {
  if (!checksCertificate(tls.mode) || !POSTGRESQL_URI.test(template))
    return `${tls.hasPrivateCa ? `mount the key ${CA_KEY}, and ` : ''}add the TLS options of your library`
  const advice = `use the key ${template.startsWith('jdbc:') ? 'jdbc-uri' : 'uri'} instead`
  if (login.spec.secret.caFile) return advice
  return `${tls.hasPrivateCa ? `mount the key ${CA_KEY}, ` : ''}set spec.secret.caFile and ${advice}`
}

/**
 * Whether the key may follow the MySQL recipes for Node.js and Laravel, which have a plain URI and configure TLS in the
 * code. The only visible sign of that is the mounted CA, if there is one.
 */
function mayFollowMysqlRecipe(template: string, { login, tls, containers }: Client): boolean {
  if (!template.startsWith('mysql://') || hasTlsSetting(template)) return false
  const getsCa = (container: TlsInputs) =>
    listNamedKeys(container, login.secretName).includes(CA_KEY) ||
    getsWithWholeSecret({ ...container, envFrom: [] }, login.secretName, CA_KEY)
  return !tls.hasPrivateCa || containers.some(getsCa)
}

function describeMissingCaFile({ tls, containers }: Client): Finding | undefined {
  const hasTrustStore = containers.some(({ mounts }) =>
    mounts.some(({ mountPath }) => TRUST_STORE.test(mountPath)),
  )
  if (!tls.hasPrivateCa || hasTrustStore) return undefined
  return finding(
    'MissingCaFile',
    `which asks for ${tls.mode} without the path of the CA, so it cannot connect unless the code or the image supplies the CA`,
    `mount the key ${CA_KEY}, and set spec.secret.caFile to the path of that file`,
  )
}

function describeCaFile({ login, tls, containers }: Client): Finding | undefined {
  const { secretName, data, spec } = login
  const { caFile } = spec.secret
  if (!tls.hasPrivateCa || hasPlaceholder(caFile) || SYSTEM_BUNDLE.test(caFile)) return undefined
  const keys = [CA_KEY, ...Object.keys(data)]
  if (containers.some((container) => mayHaveFile(container, caFile, secretName, keys))) return undefined
  return finding(
    'MissingCaFile',
    `which needs the file ${caFile}, but does not mount that file, so it cannot connect unless the image has it`,
    `mount the key ${CA_KEY} at that path in this container, or correct spec.secret.caFile`,
  )
}
