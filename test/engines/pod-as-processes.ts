/** Stands in for the kubelet: runs a Pod's containers as processes, with its volumes in a temporary folder. */
import { existsSync, rmSync } from 'node:fs'
import { mkdir, mkdtemp, readFile, rename, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { delimiter, dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Anything } from '../support/kube.ts'
import { command } from '../support/processes/command.ts'
import { type Daemon, onProcessEnd, startDaemon } from '../support/processes/daemon.ts'
import { removeAbandoned } from '../support/tools/cache.ts'

export interface Host {
  /** Folders with the images' programs. */
  readonly programs: readonly string[]
  /** Moves the addresses in a command or a ConfigMap to free loopback ports. */
  readonly readdress: (text: string) => string
}

export interface LocalPod {
  /** Updates the volumes from the Secrets, and starts the containers the first time. Throws if a key is missing. */
  readonly sync: (...secrets: readonly Anything[]) => Promise<void>
  readonly logs: () => Promise<string>
  /** All that a container has printed. */
  readonly output: (container: string) => Promise<string>
  readonly stop: () => Promise<void>
}

type File = readonly [path: string, content: string | Buffer]

const PREFIX = 'mintonce-pod.'
const PROBE_MS = 500
const GRACE_MS = 30_000

export async function createPod(pod: Anything, configMap: Anything, host: Host): Promise<LocalPod> {
  await removeAbandoned(tmpdir(), PREFIX)
  const root = await mkdtemp(join(tmpdir(), `${PREFIX}${process.pid}.`))
  const remove = () => rmSync(root, { recursive: true, force: true, maxRetries: 3 })
  const forget = onProcessEnd(remove)
  const env = { PATH: [...host.programs, process.env.PATH].join(delimiter), HOME: root }
  const daemons = new Map<string, Daemon>()
  const logOf = (container: string) => join(root, `${container}.log`)
  let supervisors: Promise<unknown> | undefined
  let isStopped = false

  /** Replaces a container's mount paths, and its /tmp, with our folders. */
  function localize({ volumeMounts = [] }: Anything, text: string): string {
    const folders = new Map([['/tmp', root]])
    for (const { name, mountPath, subPath } of volumeMounts) {
      if (subPath !== undefined) throw new Error('a subPath never updates')
      folders.set(mountPath, join(root, name))
    }
    const paths = new RegExp(`(?<![\\w/])(${[...folders.keys()].join('|')})\\b`, 'g')
    return host.readdress(text).replace(paths, (path) => folders.get(path) ?? path)
  }

  function filesOf(source: Anything, secrets: readonly Anything[]): readonly File[] {
    if (source.projected) return source.projected.sources.flatMap((one: Anything) => filesOf(one, secrets))
    if (source.secret) return secretFiles(source.secret, secrets)
    if (source.configMap === undefined) return []
    if (source.configMap.name !== configMap.metadata.name) throw new Error('no such ConfigMap')
    const texts = Object.entries<string>(configMap.data)
    return texts.map(([key, text]) => [key, localize(pod.spec.containers[0], text)])
  }

  /** Restarts a container when it exits, or when its liveness probe fails. */
  async function supervise(container: Anything): Promise<void> {
    const inContainer = (words: readonly string[]) => [
      `--chdir=${root}`,
      ...words.map((word) => localize(container, word)),
    ]
    const probe = container.livenessProbe?.exec.command
    const isAlive = async () => probe === undefined || (await command('env', inContainer(probe))).code === 0
    const log = logOf(container.name)
    while (!isStopped) {
      const daemon = await startDaemon(container.name, 'env', inContainer(container.command), log, env)
      daemons.set(container.name, daemon)
      do await sleep(PROBE_MS)
      while (!isStopped && daemon.isRunning() && (await isAlive()))
      daemon.signal(isStopped ? 'SIGKILL' : 'SIGTERM')
      await Promise.race([daemon.exited, sleep(GRACE_MS, undefined, { ref: false })])
      await daemon.end()
    }
  }

  return {
    async sync(...secrets) {
      for (const volume of pod.spec.volumes) await project(join(root, volume.name), filesOf(volume, secrets))
      supervisors ??= Promise.all(pod.spec.containers.map(supervise))
    },
    logs: async () =>
      (await Promise.all([...daemons.values()].map(({ lastLines }) => lastLines()))).join('\n'),
    output: async (container) => (daemons.has(container) ? readFile(logOf(container), 'utf8') : ''),
    async stop() {
      isStopped = true
      await supervisors
      remove()
      forget()
    },
  }
}

/** Without `items`, or with `optional`, the kubelet would mount an empty folder and start the pod. */
function secretFiles(
  { name, secretName = name, items, optional }: Anything,
  secrets: readonly Anything[],
): readonly File[] {
  const secret = secrets.find(({ metadata }) => metadata.name === secretName)
  if (secret === undefined) throw new Error('no such Secret')
  if (items === undefined || optional) throw new Error('the volume does not require a key')
  return items.map(({ key, path }: Anything) => {
    if (secret.data?.[key] === undefined) throw new Error(`the Secret has no key ${key}`)
    return [path, Buffer.from(secret.data[key], 'base64')]
  })
}

/** Writes a new version of a volume, and swaps the symlink `..data` to it. */
async function project(folder: string, files: readonly File[]): Promise<void> {
  const isNew = !existsSync(join(folder, '..data'))
  await mkdir(folder, { recursive: true })
  if (files.length === 0) return
  const version = await mkdtemp(join(folder, '..version'))
  for (const [path, content] of files) {
    await mkdir(dirname(join(version, path)), { recursive: true })
    await writeFile(join(version, path), content)
  }
  await symlink(version, join(folder, '..data_tmp'))
  await rename(join(folder, '..data_tmp'), join(folder, '..data'))
  if (!isNew) return
  for (const top of new Set(files.map(([path]) => path.replace(/\/.*/, ''))))
    await symlink(join('..data', top), join(folder, top))
}
