/** `mintonce ui`: the page on loopback, for the cluster and the user of a kubeconfig. */
import { spawn } from 'node:child_process'
import { type ClusterOptions, openCluster } from '../cluster/connect.ts'
import { visible } from '../core/text.ts'
import { withWebUi } from '../handlers/web-ui.ts'
import { createDeps, originOf, whyNotListening } from '../node/command-deps.ts'
import { serve } from '../node/server.ts'
import { createGate } from './gate.ts'
import { createRelay } from './relay.ts'

export interface UiCommand {
  readonly cluster: ClusterOptions
  /** Undefined opens all namespaces. */
  readonly namespace: string | undefined
  readonly group: string
  readonly port: number
  readonly opensBrowser: boolean
}

const ADDRESS = '127.0.0.1'

/** Resolves when the page is served. */
export async function runUi(command: UiCommand, print: (text: string) => void): Promise<void> {
  const { namespace, group, port } = command
  const { context, fetch } = await openCluster(command.cluster)
  const { log } = createDeps({ logLevel: 'warn' })
  const settings = { group, namespace, caller: { from: 'kubeconfig', context } } as const
  const gate = createGate(withWebUi(createRelay(fetch, group), settings, log))
  const serving = await serve({ app: gate, group, port, address: ADDRESS, drainMs: 0, log }).catch(
    (cause: unknown) => {
      throw new Error(whyNotListening(cause, `${ADDRESS}:${port}`, '--port'), { cause })
    },
  )

  const origin = originOf(serving)
  print(`The page for the context ${visible(context)} is at\n\n  ${origin}${gate.pagePath}\n`)
  print('Whoever has this address can mint as you from this machine. Press Ctrl-C to stop.')
  if (command.opensBrowser) openBrowser(`${origin}${gate.ticketPath}`)
}

const OPENERS: Partial<Record<NodeJS.Platform, string>> = { darwin: 'open', win32: 'explorer.exe' }

function openBrowser(url: string): void {
  const opener = OPENERS[process.platform] ?? 'xdg-open'
  spawn(opener, [url], { stdio: 'ignore', detached: true })
    .on('error', () => process.stderr.write(`mintonce: cannot run ${opener}: open the address yourself\n`))
    .unref()
}
