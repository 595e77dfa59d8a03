/** Matches the denied permission in an error message from kube-apiserver. */
const DENIED = /cannot (\w+) resource "([^"]+)"/

/** The next step after kubectl was denied a tunnel. It reports only the first missing permission, so this lists them all. */
export function adviseOnDeniedTunnel(message: string, namespace: string): string[] {
  if (!/forbidden/i.test(message)) return ['Nothing was minted. Log in to the cluster again, and retry.']
  const [, verb, resource] = DENIED.exec(message) ?? []
  const missing = verb ? ` You lack the permission to ${verb} ${resource}.` : ''
  return [
    `Nothing was minted.${missing}`,
    `A tunnel requires these permissions in the namespace ${namespace}: get on the Service or workload, get and list on pods, and get and create on pods/portforward.`,
    'Send an administrator this error and the output of "kubectl auth whoami".',
  ]
}
