/** `mintonce ui`: the web UI on loopback, for the user of a kubeconfig or the token of `--server`. */

import { spawn } from 'node:child_process'
import { platform } from 'node:os'
import { visible } from '../../src/core/text.ts'
import type { LocalCaller } from '../../src/core/web-ui.ts'
import { withWebUi } from '../../src/handlers/web-ui.ts'
import { serve } from '../../src/node/server.ts'
import { createDeps } from '../shared/command-services.ts'
import { originOf, whyNotListening } from './address.ts'
import { createGate } from './gate.ts'
import { createRelay, type Destinations } from './relay.ts'

interface UiOptions extends Destinations {
  readonly caller: LocalCaller
  /** The namespace to show first. Undefined opens all namespaces. */
  readonly namespace: string | undefined
  readonly group: string
  readonly port: number
  readonly opensBrowser: boolean
  readonly print: (text: string) => void
  readonly printError: (text: string) => void
}

const ADDRESS = '127.0.0.1'

/** Serves the web UI and prints its URL. Resolves when the server listens. */
export async function serveUi(options: UiOptions): Promise<void> {
  const { caller, namespace, group, port, print, printError } = options
  const { log } = createDeps({ logLevel: 'warn' })
  const settings = { group, namespace, caller }
  const gate = createGate(withWebUi(createRelay(options, group), settings, log))
  const serving = await serve({ app: gate, group, port, address: ADDRESS, drainMs: 0, log }).catch(
    (cause: unknown) => {
      throw new Error(whyNotListening(cause, `${ADDRESS}:${port}`, '--port'), { cause })
    },
  )

  const origin = originOf(serving)
  const source = caller.from === 'server' ? caller.url : `the context ${caller.context}`
  print(`The web UI for ${visible(source)} is at\n\n  ${origin}${gate.uiPath}\n`)
  print('Anyone with this URL can mint as you from this machine. Press Ctrl-C to stop.')
  if (options.opensBrowser) openBrowser(`${origin}${gate.ticketPath}`, printError)
}

const OPENERS: Partial<Record<NodeJS.Platform, string>> = { darwin: 'open', win32: 'explorer.exe' }

function openBrowser(url: string, printError: UiOptions['printError']): void {
  const opener = OPENERS[platform()] ?? 'xdg-open'
  spawn(opener, [url], { stdio: 'ignore', detached: true })
    .on('error', () => printError(`cannot run ${opener}: open the URL manually`))
    .unref()
}
