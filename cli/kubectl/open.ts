/**
 * Chooses how the plugins, and the commands that call the mint service, reach a cluster: with kubectl or without it.
 */
import { type Kubectl, openKubectl } from './kubectl.ts'
import type { Show } from './run-kubectl.ts'

/** Opens the cluster of a kubeconfig. The kubeconfig reader is slow to load, so it is used only if kubectl cannot be. */
export const openKubectlOrDirect = async (
  flags: readonly string[],
  show?: Show,
  needsProxy = false,
): Promise<Kubectl> =>
  (await openKubectl(flags, show, needsProxy)) ??
  (await import('./direct.ts')).openDirect(flags, show !== undefined)
