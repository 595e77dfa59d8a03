/** The mint service's dependencies, as a command builds them. */

import { randomBytes } from 'node:crypto'
import { hostname } from 'node:os'
import type { Config } from '../../src/config/config.ts'
import type { Deps } from '../../src/core/deps.ts'
import { noMetrics } from '../../src/core/deps.ts'
import { createLog } from '../../src/core/log.ts'
import { createIssuerGet } from '../../src/k8s/node-issuer.ts'
import { createWebhookClient } from '../../src/k8s/node-webhook.ts'
import type { Send } from '../../src/k8s/send.ts'
import type { PlatformServices } from '../../src/platform/services.ts'
import { createServices } from '../../src/services.ts'

/**
 * Creates the basic dependencies for a command. It logs to standard error, to keep the log apart from the command's
 * output.
 */
export function createDeps(config: Pick<Config, 'logLevel'>): Deps {
  const now = () => Date.now()
  return {
    now,
    randomBytes: (length) => new Uint8Array(randomBytes(length)),
    log: createLog(config.logLevel, now, (line) => process.stderr.write(`${line}\n`)),
    metrics: noMetrics,
  }
}

export const servicesFor = (config: Config, kube: Send): PlatformServices =>
  createServices(config, {
    deps: createDeps(config),
    kube,
    getFor: createIssuerGet,
    webhookFetch: createWebhookClient,
    instance: hostname(),
  })
