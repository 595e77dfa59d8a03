/** Finds when the containers of a pod have read a Secret. The kubelet reads it again whenever it restarts a container. */
import { listSecretReferences, type SecretReference } from '../../../src/k8s/pods/secret-references.ts'
import type { PodSpec } from '../../../src/k8s/pods/spec.ts'
import type { Container } from './containers.ts'
import { allKeys, toUsage } from './uses.ts'

interface ContainerRun {
  /** The container's name. Undefined for a volume that no container mounts. */
  readonly container?: string
  /** Undefined if the container is waiting to start, or to start again. */
  readonly startedAt?: number | undefined
  /** The container has terminated, and will not start again. */
  readonly hasFinished?: true
}

/**
 * One read of a Secret by a pod: the variables of one container, or one volume. For a volume, the `ContainerRun` fields
 * describe the container that has had it mounted the longest.
 */
export interface SecretRead extends ContainerRun {
  readonly keys: readonly string[]
  /** The keys are mounted as files that the kubelet keeps up to date. */
  readonly isUpdated?: true
  /** A finished container may have left the values in a volume that it shares with an unfinished one. */
  readonly mayBePassedOn?: true
}

/** Returns the pod's reads of each Secret, by Secret name. */
export function findReads(
  spec: PodSpec,
  containers: readonly Container[],
): ReadonlyMap<string, readonly SecretRead[]> {
  const runs = new Map(containers.map((container) => [container.name, toRun(container)]))
  const runOf = (container: string): ContainerRun => runs.get(container) ?? { container }
  const mounts = spec.containers.flatMap(({ name, volumeMounts }) =>
    volumeMounts.map((mount) => ({ volume: mount.name, run: runOf(name) })),
  )
  const runsByVolume = new Map(
    [...Map.groupBy(mounts, ({ volume }) => volume)].map(([name, own]) => [name, own.map(({ run }) => run)]),
  )
  const sharingRuns = new Set(
    spec.volumes
      .map(({ name, isWritable }) => (isWritable && runsByVolume.get(name)) || [])
      .filter((shared) => shared.some(({ hasFinished }) => !hasFinished))
      .flat(),
  )
  const mayPassOn = (run: ContainerRun) => run.hasFinished && sharingRuns.has(run)
  /**
   * Combines the runs of the containers that share a read. It is called once per volume, because a projected volume can
   * have many Secrets and many containers.
   */
  const summarize = (readers: readonly ContainerRun[]) => ({
    ...findOldestRun(readers),
    ...(readers.some(mayPassOn) && { mayBePassedOn: true as const }),
  })
  const runByVolume = new Map([...runsByVolume].map(([volume, readers]) => [volume, summarize(readers)]))

  function toReads(references: readonly SecretReference[]): readonly SecretRead[] {
    const bySource = Map.groupBy(references, (each) => (each.via === 'volume' ? each.volume : each.container))
    return [...bySource].map(([source, own]) => {
      const usage = toUsage(own)
      const run = 'mounts' in source ? runByVolume.get(source.name) : summarize([runOf(source.name)])
      return { keys: allKeys(usage), ...run, ...(usage.files.length > 0 && { isUpdated: true }) }
    })
  }
  const bySecret = Map.groupBy(listSecretReferences(spec), ({ secret }) => secret.name)
  return new Map([...bySecret].map(([secret, references]) => [secret, toReads(references)]))
}

const toRun = ({ name, runningSince, hasFinished, lastExit }: Container): ContainerRun =>
  hasFinished
    ? { container: name, startedAt: lastExit?.startedAt, hasFinished }
    : { container: name, startedAt: runningSince }

/**
 * Returns the run that started first. Finished containers count only if all have finished. A waiting one counts as newest.
 */
export function findOldestRun(runs: readonly ContainerRun[]): ContainerRun {
  const unfinished = runs.filter(({ hasFinished }) => !hasFinished)
  const startOf = ({ startedAt }: ContainerRun) => startedAt ?? Number.POSITIVE_INFINITY
  const [first = {}, ...others] = unfinished.length > 0 ? unfinished : runs
  return others.reduce((oldest, run) => (startOf(run) < startOf(oldest) ? run : oldest), first)
}
