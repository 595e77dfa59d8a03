/** Warns about the generated keys on which `--client-tls-mode` has no effect. They keep the options that the application had. */
import { CA_KEY, checksCertificate } from '../../../core/client-tls.ts'
import type { ServerSpec } from '../../../k8s/crds/account-set.ts'
import {
  configuresTls,
  describeMissingTls,
  POSTGRESQL_URI,
  RECIPES,
  readTlsOptions,
  readTlsVariable,
  type TlsSetting,
} from '../../shared/manifests/tls-settings.ts'
import type { Container } from '../cluster/inputs.ts'
import { type DeployedApplication, secretDataOf } from '../deployment/secret-keys.ts'
import { deliveryOf } from '../plan.ts'
import { LOGINS_FILE } from './manifests.ts'

const CA_FILE = `/etc/database/${CA_KEY}`

/**
 * Returns a warning for each generated key that lacks TLS settings. `operatorHasCa` is true if the operator has a CA,
 * which the clients get by default.
 */
export function warnOfKeysWithoutTls(
  applications: readonly DeployedApplication[],
  { clientTLS, tls }: ServerSpec,
  operatorHasCa: boolean,
): readonly string[] {
  if (!clientTLS || clientTLS.mode === 'disable') return []
  const { mode, caSecret = tls?.caSecret } = clientTLS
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
