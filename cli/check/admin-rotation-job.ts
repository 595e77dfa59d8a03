/** Recognizes a CronJob that runs `mintonce rotate-admin`. */
import type { Json } from '../../src/core/json.ts'
import { read } from '../../src/core/shape.ts'
import { commandOf, podSpecOf } from '../../src/k8s/pods/spec.ts'
import { readNamespace } from './namespaces.ts'

export interface AdminRotation {
  readonly cronJob: string
  /** The namespace of the AccountSet. */
  readonly namespace: string | undefined
  readonly accountSet: string
  /** Its last scheduled run has ended without success. */
  readonly hasFailed: boolean
}

const CRON_JOB = {
  metadata: { name: String },
  status: { lastScheduleTime: String, lastSuccessfulTime: String, active: [{ name: String }] },
}
const NAMESPACE_FLAGS = ['-n', '--namespace']
const FLAGS_WITH_VALUE = [...NAMESPACE_FLAGS, '--context', '--kubeconfig']

export function readAdminRotation(object: Json): AdminRotation | undefined {
  if (object.kind !== 'CronJob') return undefined
  const containers = podSpecOf(object.kind, object).containers.filter(({ isInit }) => !isInit)
  const line = containers.map(commandOf).find((each) => each.includes('rotate-admin'))
  if (!line) return undefined

  const words = line.slice(line.indexOf('rotate-admin') + 1).flatMap((word) => word.split('='))
  const follows = (flags: readonly string[], index: number) => flags.includes(words[index - 1] ?? '')
  const accountSet = words.find((word, index) => !word.startsWith('-') && !follows(FLAGS_WITH_VALUE, index))
  if (accountSet === undefined) return undefined
  const { metadata, status } = read(CRON_JOB, object)
  return {
    cronJob: metadata.name,
    namespace: words.find((_, index) => follows(NAMESPACE_FLAGS, index)) ?? readNamespace(object),
    accountSet,
    hasFailed: status.active.length === 0 && status.lastSuccessfulTime < status.lastScheduleTime,
  }
}
