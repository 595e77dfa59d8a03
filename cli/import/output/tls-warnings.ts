/** Reports the applications that stay without verified TLS. The generated keys keep the options that the application had. */

import { explicitTlsMode } from '../../../controllers/k8s/client-tls.ts'
import { CA_KEY, checksCertificate } from '../../../src/core/client-tls.ts'
import type { ServerSpec } from '../../../src/k8s/crds/account-set.ts'
import {
  configuresTls,
  describeMissingTls,
  hasTlsOption,
  isLocal,
  namesVerifyingMode,
  POSTGRESQL_URI,
  RECIPES,
  readTlsOptions,
  readTlsVariable,
  type TlsSetting,
} from '../../shared/manifests/tls-settings.ts'
import type { Container } from '../cluster/inputs.ts'
import { type DeployedApplication, secretDataOf } from '../deployment/secret-keys.ts'
import { ImportError } from '../findings.ts'
import { deliveryOf } from '../plan.ts'
import { listOf } from '../wording.ts'
import { LOGINS_FILE } from './manifests.ts'

const CA_FILE = `/etc/database/${CA_KEY}`

const ENABLING_TLS = 'docs/databases/tls-for-clients.md#enabling-tls-for-a-running-application'

/** Throws if the new users would get REQUIRE SSL, and an application is not known to use TLS. Its new pods could not log in. */
export function requireTlsForNewUsers(
  applications: readonly DeployedApplication[],
  server: ServerSpec,
): void {
  const mode = explicitTlsMode(server)
  if (server.engine === 'postgresql' || server.clientHost || !mode || mode === 'disable') return
  const inPlaintext = applications.filter((application) => !usesTls(application))
  if (inPlaintext.length === 0) return
  throw new ImportError(
    `nothing was written. With --client-tls-mode ${mode}, the new users reject plaintext connections, and the configuration for ${nameLogins(inPlaintext)} does not turn TLS on. Omit that flag, and enable TLS after the import: see ${ENABLING_TLS}`,
  )
}

/** `operatorHasCa` is true if the operator has a CA, which the clients get by default. */
export function warnOfTls(
  applications: readonly DeployedApplication[],
  server: ServerSpec,
  operatorHasCa: boolean,
): readonly string[] {
  const mode = explicitTlsMode(server)
  const ofKeys = mode && mode !== 'disable' ? warnOfKeys(applications, server, mode, operatorHasCa) : []
  const unverified =
    ofKeys.length > 0 ? [] : applications.filter((application) => !verifiesServer(application))
  if (unverified.length === 0) return ofKeys
  return [
    `The configuration for ${nameLogins(unverified)} does not verify the server, and the import does not change that. Unless the code does, see ${ENABLING_TLS} after the last step.`,
  ]
}

const nameLogins = (applications: readonly DeployedApplication[]): string =>
  `the Login${applications.length > 1 ? 's' : ''} ${listOf(applications.map(deliveryOf))}`

const listTemplates = (application: DeployedApplication): readonly string[] =>
  Object.values(secretDataOf(application))

const listContainers = ({ clients }: DeployedApplication): readonly Container[] =>
  clients.flatMap(({ workload }) => workload.containers)

function usesTls(application: DeployedApplication): boolean {
  const templates = listTemplates(application)
  const lacking = templates.filter(describeMissingTls)
  if (lacking.length > 0) return lacking.every((template) => isConfiguredElsewhere(application, template))
  return templates.some(hasTlsOption) || isConfiguredElsewhere(application, 'mysql://')
}

/** A proxy in the pod counts, because it is responsible for TLS. */
function verifiesServer(application: DeployedApplication): boolean {
  const templates = listTemplates(application)
  if (templates.some((template) => namesVerifyingMode(template) || isLocal(template))) return true
  const settings = listContainers(application).flatMap(listTlsSettings)
  return configuresTls(
    settings.filter(({ verifies }) => verifies),
    templates.join(' '),
  )
}

/** Returns a warning for each generated key on which the mode has no effect. */
function warnOfKeys(
  applications: readonly DeployedApplication[],
  { clientTLS, tls }: ServerSpec,
  mode: string,
  operatorHasCa: boolean,
): readonly string[] {
  const caSecret = clientTLS?.caSecret ?? tls?.caSecret
  const hasCa = checksCertificate(mode) && (operatorHasCa || caSecret !== undefined)
  return applications.flatMap((application) =>
    Object.entries(secretDataOf(application)).flatMap(([key, template]) => {
      const lack = describeMissingTls(template)
      if (!lack || isConfiguredElsewhere(application, template)) return []
      const steps = [
        ...(hasCa ? [`mount the key ${CA_KEY} of the Secret ${application.login} at ${CA_FILE}`] : []),
        `set ${describeOptions(template, mode, hasCa)} in that key in ${LOGINS_FILE} and apply it`,
        'restart the pods',
      ]
      return [
        `The key ${key} of the Login ${deliveryOf(application)} ${lack}, so --client-tls-mode ${mode} has no effect on it unless the code configures TLS.`,
        `After the last step: ${steps.map((step, index) => `(${index + 1}) ${step}`).join(', ')}.`,
        ...(mode === 'verify-full' ? ["The server's certificate must include the host in that key."] : []),
        `See ${RECIPES}.`,
      ].join(' ')
    }),
  )
}

/**
 * Describes the TLS options to set in a key. They are spelled out only for a PostgreSQL URI in a mode that checks the
 * certificate, because they otherwise depend on the library.
 */
function describeOptions(template: string, mode: string, hasCa: boolean): string {
  if (!checksCertificate(mode) || !POSTGRESQL_URI.test(template)) return 'the TLS options of your library'
  return `the options sslmode=${mode}&sslrootcert=${hasCa ? CA_FILE : "FILE, where FILE is the image's CA bundle,"}`
}

/** Whether every container that gets this template has its own TLS settings. Any container may get the key for a chart. */
function isConfiguredElsewhere({ clients }: DeployedApplication, template: string): boolean {
  const recipients = clients.flatMap(({ workload, changes }) => {
    const names = changes.ofPassword.flatMap((each) =>
      each.template === template ? each.container.name : [],
    )
    return workload.containers.filter(({ name }) => names.includes(name))
  })
  const setsTls = (container: Container) => configuresTls(listTlsSettings(container), template)
  if (recipients.length > 0) return recipients.every(setsTls)
  return clients.every(({ workload }) => workload.containers.some(setsTls))
}

const listTlsSettings = ({ inputs }: Container): readonly TlsSetting[] =>
  inputs.flatMap((input) => {
    if (input.type === 'file') return []
    return (
      (input.type === 'variable'
        ? readTlsVariable(input.name, input.source ? input.value : input.literal)
        : readTlsOptions(input.literal)) ?? []
    )
  })
