/** `mintonce convert`: connects the conversion to a cluster, to files and to this process. */
import { hostname } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { createKube } from '../../src/k8s/adapter.ts'
import { createConversionKube } from '../conversion/conversion-kube.ts'
import type { JobServices } from '../conversion/services.ts'
import type { ConvertCommand } from '../flags/platform.ts'
import { convertHook, convertJob } from '../jobs/convert.ts'
import { createConvertOutput } from '../jobs/convert-output.ts'
import { connect, connectForExec } from '../shared/cluster/connect.ts'
import { createDeps } from '../shared/command-services.ts'
import { createExec } from '../shared/k8s/node-exec.ts'
import { createDocumentReader } from '../shared/manifests/documents.ts'
import { definitionOf, readAll } from '../shared/manifests/files.ts'
import { listenForStop, print, readSettings } from './process.ts'

/** Limits for one run of a database client in a pod. */
const EXEC_LIMITS = { timeoutMs: 30_000, maxBytes: 65_536 } as const

/**
 * Runs the hook or the job of a conversion, and returns the exit code. It uses the settings of the mint service, but
 * its own RBAC permissions.
 */
export async function runConvert(command: ConvertCommand): Promise<number> {
  const config = await readSettings()
  const signal = listenForStop()
  const send = await connect(config, command.cluster)
  const deps = createDeps(config)
  const output = createConvertOutput({
    format: command.output,
    isTerminal: process.stderr.isTTY === true,
    log: deps.log,
    print,
    write: (text) => void process.stderr.write(text),
  })
  const connection = { send, timeoutMs: config.kubeTimeoutMs, now: deps.now, metrics: deps.metrics }
  const services: JobServices = {
    kube: createKube({ ...connection, reportingInstance: hostname() }),
    conversionKube: createConversionKube(connection),
    exec: createExec(await connectForExec(config, command.cluster), EXEC_LIMITS),
    deps: { ...deps, log: output.log },
    wait: (milliseconds, signal) => sleep(milliseconds, undefined, { signal }).catch(() => {}),
    platformNamespace: command.platformNamespace,
  }
  const found = await readAll(
    { readDocuments: createDocumentReader(), printError: output.printError },
    command.definitions,
    'ApplicationDefinition',
  )
  if (found === undefined) return 1
  const problem = await (command.part === 'hook' ? convertHook : convertJob)(services, output, {
    ...command,
    files: found.map(({ file, object }) => ({ file, definition: definitionOf(object) })),
    hosts: config.webhookHosts,
    timeoutMs: command.deadlineSeconds * 1000,
    signal,
    onProgress: output.progress,
  })
  if (problem === undefined) return 0
  output.printError(problem)
  return 1
}
