/** Checks `spec.server.tunnel` of an AccountSet against the Services in the input. `doctor` reads the live Service instead. */
import { type Finding, finding, type Maybe, prefix, type Remark, withReason } from '../../src/core/finding.ts'
import type { Json } from '../../src/core/json.ts'
import { read } from '../../src/core/shape.ts'
import { keyOf } from '../../src/engines/lookup.ts'
import { hasPlaceholder } from '../shared/manifests/placeholder.ts'
import { quote } from '../shared/manifests/sentences.ts'
import type { AccountSetManifest } from './account-set-manifest.ts'
import { FEW, type Input } from './input.ts'

const SERVICE = { spec: { type: String, ports: [{ port: Number }] } }

/** Why no tunnel can be opened to this port of the Service. The message follows the name of the Service. */
export function findServiceMismatch(
  service: Json,
  port: number | undefined,
): (Remark & { readonly remedy: string }) | undefined {
  const { type, ports } = read(SERVICE, service).spec
  if (type === 'ExternalName')
    return {
      message: 'is of type ExternalName, which has no pod',
      remedy: 'use a relay (see docs/databases/managed-services.md)',
    }
  const numbers = ports.map((each) => each.port)
  // A port that is not a number is a placeholder.
  if (port === undefined || numbers.includes(undefined) || numbers.includes(port)) return undefined
  const others = numbers.length > 0 ? ` (it has ${numbers.join(', ')})` : ''
  return { message: `has no port ${port}${others}`, remedy: 'correct spec.server.tunnel.port' }
}

export function warnOfTunnel({ spec, namespace }: AccountSetManifest, input: Input): Maybe<Finding> {
  const { service: name, port } = spec.server.tunnel
  if (input.isLive || name === '' || hasPlaceholder(name)) return undefined
  const subject = `spec.server.tunnel names Service ${quote(name)}, which`
  const services = input.objects(keyOf('Service', name), namespace, FEW).filter((each) => !each.isWorkload)
  if (services.length === 0)
    return finding(
      'TunnelUnusable',
      `${subject} is not in the input`,
      "include the relay's manifest, or correct the name",
    )
  const mismatches = services.map(({ object }) => findServiceMismatch(object, port))
  const [first] = mismatches
  return first && mismatches.every(Boolean) && withReason('TunnelUnusable', prefix(subject, first))
}
