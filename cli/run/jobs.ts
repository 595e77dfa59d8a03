/** `mintonce expire`, `sweep`, `adopt` and `seed`: connect these jobs to a cluster. Each returns the exit code. */

import type { ExpireCommand } from '../flags/controllers.ts'
import type { AdoptOrSeedCommand, SweepCommand } from '../flags/platform.ts'
import { runAdopt } from '../jobs/adopt.ts'
import { runExpire } from '../jobs/expire.ts'
import { runSeed } from '../jobs/seed.ts'
import { runSweep } from '../jobs/sweep.ts'
import { connect, openCluster } from '../shared/cluster/connect.ts'
import { servicesFor } from '../shared/command-services.ts'
import { listenForStop, print, printError, readSettings } from './process.ts'

export async function expire({ cluster }: ExpireCommand): Promise<number> {
  const config = await readSettings()
  const { expiry } = servicesFor(config, await connect(config, cluster))
  const succeeded = await runExpire(expiry, { print, printError, isPod: cluster === undefined })
  return succeeded ? 0 : 1
}

export async function sweep({ cluster }: SweepCommand): Promise<number> {
  const config = await readSettings()
  const signal = listenForStop()
  const services = servicesFor(config, await connect(config, cluster))
  const succeeded = await runSweep(services, {
    print,
    printError,
    isTerminal: process.stdout.isTTY === true,
    isPod: cluster === undefined,
    signal,
  })
  return succeeded ? 0 : 1
}

/** Runs `adopt` or `seed` as the user in the kubeconfig. */
export async function adoptOrSeed(command: AdoptOrSeedCommand): Promise<number> {
  const { release, dryRun, output } = command
  const config = await readSettings()
  const access = await openCluster(command.cluster)
  const namespace = command.allNamespaces ? undefined : (command.namespace ?? access.namespace)
  const services = servicesFor(config, access.send)
  const options = { namespace, release, dryRun, output, print, printError }
  const succeeded = await (command.is === 'seed'
    ? runSeed(services, options)
    : runAdopt(services.kube, options))
  return succeeded ? 0 : 1
}
