/** When the plugins and the commands reach a server through a tunnel, and where that tunnel leads. */

/** `--forward TYPE/NAME:[LOCAL:]PORT`. */
export interface Forward {
  /** As the user wrote it, for messages. */
  readonly text: string
  /** `TYPE/NAME`, or the name of a pod. */
  readonly resource: string
  /** Zero for any free port. */
  readonly localPort: number
  /** A number or a name. */
  readonly port: string
}

/** The target of a tunnel. */
export interface Route {
  readonly forward: Forward
  readonly namespace: string
  /** The host has no label `svc`. A caller who may not open the tunnel can still run a command that has its own address. */
  readonly isInferred?: boolean
}

/** Undefined in a pod, which connects directly. */
export function routeToService(
  namespace: string,
  { service, port }: { service: string; port: number },
): Route | undefined {
  if (process.env.KUBERNETES_SERVICE_HOST !== undefined) return undefined
  return { forward: toForward(service, port), namespace }
}

/** Forwards any free local port to a Service. */
export function toForward(service: string, port: number): Forward {
  const resource = `svc/${service}`
  return { text: `${resource}:${port}`, resource, localPort: 0, port: String(port) }
}
