import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { pipeline } from 'node:stream/promises'
import { visible } from '../core/text.ts'
import { EXIT, KubectlError } from './exit-codes.ts'

export interface Tunnel {
  readonly host: string
  readonly port: number
  readonly close: () => void
}

const HOST = '127.0.0.1'
const SOCKET = { allowHalfOpen: true, noDelay: true }

/** Ends kubectl's process group when standard input closes. That also happens if the plug-in is killed. */
const KUBECTL_ON_A_LEASH = 'exec 3<&0; (read _ <&3; kill -TERM -$$) >&- 2>&- & exec kubectl "$@" </dev/null'

/**
 * `--forward`: listens on one port, and runs `kubectl port-forward` for each connection. One for all would not do: it
 * exits when a server resets a connection, as PostgreSQL does at the end of a TLS session.
 */
export async function openTunnel(
  target: string,
  flags: readonly string[],
  say: (line: string) => void,
): Promise<Tunnel> {
  const args = ['port-forward', `--address=${HOST}`, ...flags, ...target.split(/(?=:)/)]
  const clients = new Set<Socket>()

  function forward() {
    // Detached, so that Ctrl-C in the terminal does not reach it.
    const child = spawn('sh', ['-c', KUBECTL_ON_A_LEASH, 'sh', ...args], { detached: true })
    const port = new Promise<number>((resolve, reject) => {
      let stderr = ''
      child.stderr.on('data', (chunk) => {
        stderr += chunk
      })
      createInterface(child.stdout).on('line', (line) => {
        const [, found] = /^Forwarding from \S+:(\d+) /.exec(line) ?? []
        if (found) resolve(Number(found))
      })
      const fail = (why: string) => {
        const code = /forbidden|unauthorized/i.test(why) ? EXIT.forbidden : EXIT.failed
        reject(
          new KubectlError(
            code,
            `error: --forward ${target}: ${visible(why.trim().replace(/^error: /, ''))}`,
          ),
        )
      }
      child.on('error', ({ message }) => fail(message)).on('close', () => fail(stderr || 'kubectl has ended'))
    })
    return { port, stop: () => void child.stdin.destroy() }
  }

  async function serve(client: Socket) {
    const { port, stop } = forward()
    clients.add(client)
    client.on('error', () => undefined).on('close', stop)
    try {
      const server = connect({ host: HOST, port: await port, ...SOCKET })
      await Promise.all([pipeline(client, server), pipeline(server, client)])
    } catch (error) {
      if (error instanceof KubectlError && !client.destroyed) say(error.message)
      client.destroy()
    }
    clients.delete(client)
  }

  const trial = forward()
  await trial.port.finally(trial.stop)
  const listener = createServer(SOCKET, (client) => void serve(client)).listen(0, HOST)
  await once(listener, 'listening')
  return {
    host: HOST,
    port: (listener.address() as AddressInfo).port,
    close() {
      listener.close()
      for (const client of clients) client.destroy()
    },
  }
}
