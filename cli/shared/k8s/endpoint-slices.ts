/**
 * Finds the pods of a Service in its EndpointSlices. A Service without a selector, such as Patroni's primary Service,
 * names its pods only there.
 */

interface Endpoint {
  readonly addresses?: readonly string[]
  readonly conditions?: { readonly ready?: boolean }
  readonly targetRef?: { readonly kind?: string; readonly name?: string; readonly namespace?: string }
}

export interface EndpointSlice {
  readonly metadata?: { readonly namespace?: string }
  readonly ports?: readonly { readonly name?: string; readonly port?: number }[] | null
  readonly endpoints?: readonly Endpoint[] | null
}

export interface PodPort {
  readonly pod: string
  readonly port: number
}

/** The label selector for the slices of a Service. */
export const slicesOf = (service: string): string => `kubernetes.io/service-name=${service}`

/** The ready pods behind one port of the Service, sorted by name. A Service with a single port may leave it unnamed. */
export function listReadyPods(slices: readonly EndpointSlice[], portName = ''): readonly PodPort[] {
  const found: PodPort[] = []
  for (const { metadata, ports, endpoints } of slices) {
    const port = ports?.find(({ name = '' }) => name === portName)?.port
    if (port === undefined) continue
    for (const { conditions, targetRef = {} } of endpoints ?? []) {
      const { kind, name, namespace = metadata?.namespace } = targetRef
      // The API defines a missing condition as ready.
      if (kind === 'Pod' && name && namespace === metadata?.namespace && conditions?.ready !== false)
        found.push({ pod: name, port })
    }
  }
  return found.toSorted((a, b) => a.pod.localeCompare(b.pod))
}
