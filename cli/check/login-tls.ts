/**
 * Warns about containers on which the TLS mode of a Login's accounts has no effect, or that lack the CA for it. If the
 * input cannot show that, as with variables from an object that it does not contain, there is no warning.
 */

import { CA_KEY, checksCertificate } from '../../src/core/client-tls.ts'
import { type Finding, finding, prefix } from '../../src/core/finding.ts'
import { own, textAt } from '../../src/core/json.ts'
import { isSecret } from '../../src/k8s/pods/spec.ts'
import { dataOf } from '../shared/k8s/pod-variables.ts'
import { hasPlaceholder } from '../shared/manifests/placeholder.ts'
import { distinct, quote } from '../shared/manifests/sentences.ts'
import {
  configuresTls,
  describeMissingTls,
  hasTlsOption,
  POSTGRESQL_URI,
  RECIPES,
  readTlsVariable,
  suppliesCa,
  type TlsSetting,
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
  /** The TLS settings of those containers. */
  readonly settings: readonly TlsSetting[]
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
      const settings = containers.flatMap((each) => listSettings(each, login, namespace, input))
      const where = `${container.isInit ? 'init ' : ''}container ${quote(container.name)} of ${kind} ${quote(name)}`
      return listUsedKeys(container, login).flatMap((key) => {
        const problem = describeKey(key, { login, tls, containers, settings })
        return problem ? prefix(`${where} reads the key ${quote(key)},`, problem) : []
      })
    }),
  )
}

/** Stands for the variables from an object whose keys are not known. */
const ANY_SETTING: TlsSetting = { turnsOn: true, namesCa: true, isOfLibpq: false }

/** Lists the container's own TLS settings, and those that it gets from Secrets and ConfigMaps. */
function listSettings(
  container: TlsInputs,
  { secretName, data }: LoginManifest,
  namespace: string | undefined,
  input: Input,
): readonly TlsSetting[] {
  function readData(object: TlsInputs['envFrom'][number]['object']) {
    if (isSecret(object, secretName)) return data
    const { kind, name } = object
    const [found] = (kind === 'Secret' ? input.secrets : input.configMaps)(name, namespace, 1)
    // `doctor` reads only the names of a cluster's other Secrets.
    return found && (kind !== 'Secret' || !input.isLive) ? dataOf(kind, found.object) : undefined
  }
  const ofKeys = [...container.variables].map(
    ([name, source]) => source && readTlsVariable(name, textAt(readData(source), source.key)),
  )
  const ofObjects = container.envFrom.flatMap(({ object, prefix }) => {
    const values = readData(object)
    if (!values) return ANY_SETTING
    return Object.entries(values)
      .filter(([key]) => !container.variables.has(prefix + key))
      .map(([key, value]) => readTlsVariable(prefix + key, value))
  })
  return [...container.settings, ...ofKeys, ...ofObjects].filter((setting) => setting !== undefined)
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
  const { login, tls, settings } = client
  const template = own(login.data, key)
  if (typeof template === 'string')
    return hasPlaceholder(template) ? undefined : describeOwnKey(template, client)
  if (tls.hasOptionsInAddress || (key !== 'uri' && key !== 'jdbc-uri')) return undefined
  const scheme = `${key === 'jdbc-uri' ? 'jdbc:' : ''}${tls.engine}://`
  // These keys ask for TLS themselves. The recipe for mysql2 only adds a CA.
  if (suppliesCa(settings, scheme)) return undefined
  if (key === 'uri' && tls.engine !== 'postgresql' && !configuresTls(settings, scheme))
    return finding(
      'TlsNotEnforced',
      'whose TLS option is specific to mysql2, so the connection may be unencrypted or unverified unless the code configures TLS',
      `use the key for your library from ${RECIPES}`,
    )
  // `caFile` applies neither to the URI for mysql2, nor to MySQL's JDBC driver, which needs a keystore.
  if (tls.engine === 'mysql' || (tls.engine === 'mariadb' && key === 'uri')) return undefined
  return login.spec.secret.caFile ? describeCaFile(client) : describeMissingCaFile(key, client)
}

function describeOwnKey(template: string, client: Client): Finding | undefined {
  const { login, tls, settings } = client
  const { caFile } = login.spec.secret
  const lack = describeMissingTls(template)
  if (!lack) return caFile && template.includes(`=${caFile}`) ? describeCaFile(client) : undefined
  if (configuresTls(settings, template) || mayFollowMysqlRecipe(template, client)) return undefined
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
  if (!template.startsWith('mysql://') || hasTlsOption(template)) return false
  const getsCa = (container: TlsInputs) =>
    listNamedKeys(container, login.secretName).includes(CA_KEY) ||
    getsWithWholeSecret({ ...container, envFrom: [] }, login.secretName, CA_KEY)
  return !tls.hasPrivateCa || containers.some(getsCa)
}

function describeMissingCaFile(key: string, { tls, containers }: Client): Finding | undefined {
  const hasTrustStore = containers.some(({ mounts }) =>
    mounts.some(({ mountPath }) => TRUST_STORE.test(mountPath)),
  )
  if (!checksCertificate(tls.mode) || hasTrustStore) return undefined
  const lack = `which asks for ${tls.mode} without the path of the CA`
  if (tls.hasPrivateCa)
    return finding(
      'MissingCaFile',
      `${lack}, so it cannot connect unless the code or the image supplies the CA`,
      `mount the key ${CA_KEY}, and set spec.secret.caFile to the path of that file`,
    )
  // `jdbc-uri` uses Java's trust store, but libpq ignores that of the system.
  if (key !== 'uri') return undefined
  return finding(
    'MissingCaFile',
    `${lack}, so a driver that is based on libpq, such as psycopg, cannot connect even if the CA is public`,
    `set spec.secret.caFile to the CA bundle in the image, such as /etc/ssl/certs/ca-certificates.crt, or to where the pods mount the key ${CA_KEY}`,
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
