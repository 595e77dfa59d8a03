#!/usr/bin/env node
import './node/require-version.ts'
import './node/crash.ts'
import { parseCommandLine } from './cli/command-line.ts'
import type { AdoptCommand, Command } from './cli/commands.ts'
import type { ClusterOptions } from './cluster/connect.ts'
import { openCluster, reach, servicesFor } from './cluster/connect.ts'
import { type Config, readConfig, readWebhookHosts } from './config/config.ts'
import { createVariableReader } from './config/reader.ts'
import { codeOf } from './core/error-code.ts'
import { runDemo } from './demo/demo.ts'
import { readText } from './k8s/node-files.ts'
import { parseSettings } from './k8s/node-yaml.ts'
import { invitationOf, listen, warnUnlessReady } from './local-server/dev.ts'
import { readDocuments } from './manifests/documents.ts'
import { runAdopt } from './platform/jobs/adopt.ts'
import { runSeed } from './platform/jobs/seed.ts'
import { runExpire, runSweep } from './platform/jobs/sweep.ts'

type DefinitionCommand = Extract<Command, { is: 'definition-check' }>

/** This path works from both `src` and `dist`. */
const ROLES = new URL('../deploy/base/rbac/', import.meta.url)

const print = (text: string): void => {
  process.stdout.write(`${text}\n`)
}

const complain = (text: string): void => {
  process.stderr.write(`mintonce: ${text}\n`)
}

/** Returns the exit code, or undefined if a server keeps running. */
async function main(args: readonly string[]): Promise<number | undefined> {
  const command = parseCommandLine(args)
  switch (command.is) {
    case 'help':
    case 'version':
      process.stdout.write(command.text)
      return 0
    case 'mistake':
      complain(command.message)
      return 2
    case 'demo':
      return (await runDemo(command, ROLES, print)) ? 0 : 1
    case 'dev':
      return dev(command.cluster)
    case 'ui': {
      const { runUi } = await import('./local-server/ui.ts')
      exitOnSignal()
      await runUi(command, print)
      return undefined
    }
    case 'sweep':
      return (await sweep(command.cluster)) ? 0 : 1
    case 'expire':
      return (await expire(command.cluster)) ? 0 : 1
    case 'adopt':
    case 'seed':
      return (await adoptOrSeed(command)) ? 0 : 1
    case 'definition-check':
      return checkDefinitions(command)
    case 'doctor': {
      const { runDoctor } = await import('./doctor/doctor.ts')
      return runDoctor(command, print)
    }
    case 'import': {
      const { runImportCommand } = await import('./cli/run/import.ts')
      return runImportCommand(command, { print, complain })
    }
    case 'convert': {
      const { runConvert } = await import('./platform/jobs/convert.ts')
      return runConvert(await readSettings(), command)
    }
    case 'deliver': {
      const { runDeliver } = await import('./cli/run/deliver.ts')
      // Do not wait for calls that hang.
      return process.exit(await runDeliver(await readSettings(), command, print))
    }
    case 'rotate': {
      const { runRotate } = await import('./cli/run/rotate.ts')
      return runRotate(command, { print, complain })
    }
    case 'operator': {
      const { runOperator } = await import('./cli/run/operator.ts')
      return process.exit(await runOperator(await readSettings(), command))
    }
  }
}

const readSettings = (): Promise<Config> =>
  readConfig(process.env, {
    readText,
    parseYaml: async (text) => parseSettings(text),
  })

/** Uses the same settings as the server. */
async function sweep(cluster: ClusterOptions | undefined): Promise<boolean> {
  const config = await readSettings()
  const ending = new AbortController()
  for (const name of ['SIGINT', 'SIGTERM'] as const) process.once(name, () => ending.abort())
  const services = servicesFor(config, await reach(config, cluster))
  return runSweep(services, {
    print,
    complain,
    isTerminal: process.stdout.isTTY === true,
    isPod: cluster === undefined,
    signal: ending.signal,
  })
}

async function expire(cluster: ClusterOptions | undefined): Promise<boolean> {
  const config = await readSettings()
  const { expiry } = servicesFor(config, await reach(config, cluster))
  return runExpire(expiry, { print, complain, isPod: cluster === undefined })
}

/** Runs as the user in the kubeconfig. */
async function adoptOrSeed({
  is,
  cluster,
  allNamespaces,
  ...command
}: AdoptCommand & { is: 'adopt' | 'seed' }): Promise<boolean> {
  const config = await readSettings()
  const access = await openCluster(cluster)
  const namespace = allNamespaces ? undefined : (command.namespace ?? access.namespace)
  const services = servicesFor(config, access.send)
  const options = { ...command, namespace, print, complain }
  return is === 'seed' ? runSeed(services, options) : runAdopt(services.kube, options)
}

/** Needs no cluster. Only the allowed webhook hosts affect the result. */
async function checkDefinitions(command: Pick<DefinitionCommand, 'files' | 'release'>): Promise<number> {
  const read = createVariableReader(process.env)
  const hosts = readWebhookHosts(read)
  read.throwIfRejected()
  const { runDefinitionCheck } = await import('./check/check.ts')
  return runDefinitionCheck({ ...command, readDocuments, hosts, print, complain })
}

async function dev(options: ClusterOptions | undefined): Promise<undefined> {
  const config = await readSettings()
  const cluster = options && { ...(await openCluster(options)), path: options.path }
  const { send, addPage } = cluster ? { ...cluster, addPage: undefined } : await openSandbox(config)
  exitOnSignal()
  if (config.frontProxy || config.admission || config.metricsPort !== undefined) {
    complain('dev ignores MINTONCE_FRONT_PROXY, MINTONCE_ADMISSION_PORT and MINTONCE_METRICS_PORT')
  }
  const { origin } = await listen(config, send, addPage)
  print(invitationOf({ origin, group: config.group, audiences: config.audiences, cluster }))
  await warnUnlessReady(origin)
  return undefined
}

async function openSandbox(config: Config) {
  const { openShowcase } = await import('./local-server/showcase.ts')
  return openShowcase(config, ROLES)
}

function exitOnSignal(): void {
  process.once('SIGINT', () => process.exit(130))
  process.once('SIGTERM', () => process.exit(143))
}

process.stdout.on('error', (error) => {
  complain(`standard output cannot be written (${codeOf(error) ?? 'no reason'})`)
  process.exit(1)
})

main(process.argv.slice(2)).then(
  (code) => {
    if (code !== undefined) process.exitCode = code
  },
  (error: unknown) => {
    // These are bugs, whose message may quote a value. node/crash.ts logs their frames.
    if (error instanceof TypeError || error instanceof ReferenceError) throw error
    complain(error instanceof Error ? error.message : 'failed')
    process.exitCode = 1
  },
)
