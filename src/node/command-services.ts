/** The mint service's dependencies, as a command builds them. */

import { randomBytes } from 'node:crypto'
import { hostname } from 'node:os'
import type { Config } from '../config/config.ts'
import type { Deps } from '../core/deps.ts'
import { noMetrics } from '../core/deps.ts'
import { createLog } from '../core/log.ts'
import { createIssuerGet } from '../k8s/node-issuer.ts'
import { createWebhookClient } from '../k8s/node-webhook.ts'
import type { Send } from '../k8s/send.ts'
import type { PlatformServices } from '../platform/services.ts'
import { createServices } from '../services.ts'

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
