/** When the plugins and the commands reach a server through a tunnel, and where that tunnel leads. */

/** A port to forward, as given by `--forward TYPE/NAME:[LOCAL:]PORT`. */
export interface Forward {
  /** The value as the user wrote it, for messages. */
  readonly text: string
  /** The target: `TYPE/NAME`, or the name of a pod. */
  readonly resource: string
  /** The local port, or zero for any free port. */
  readonly localPort: number
  /** The port of the target, as a number or a name. */
  readonly port: string
}

/** The target of a tunnel. */
export interface Route {
  readonly forward: Forward
  readonly namespace: string
  /**
   * Set if the host was only inferred to be a Service, because its name lacks `.svc`. A caller who may not open the
   * tunnel can then still run a command that has its own address.
   */
  readonly isInferred?: boolean
}

/** Returns the route to a Service, or undefined in a pod, which connects directly. */
export function routeToService(
  namespace: string,
  { service, port }: { service: string; port: number },
): Route | undefined {
  if (process.env.KUBERNETES_SERVICE_HOST !== undefined) return undefined
  return { forward: toForward(service, port), namespace }
}

/** Returns the `Forward` from any free local port to a Service. */
export function toForward(service: string, port: number): Forward {
  const resource = `svc/${service}`
  return { text: `${resource}:${port}`, resource, localPort: 0, port: String(port) }
}
