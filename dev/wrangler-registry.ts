/** Where `wrangler dev` looks for the services that it binds to. Miniflare's default is another folder, and wrangler does not export its own. */
import { existsSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'

const CONFIG_HOMES: Partial<Record<NodeJS.Platform, string>> = {
  darwin: 'Library/Preferences',
  win32: 'AppData/Roaming/xdg.config',
}

export function findWranglerRegistry(): string {
  const { WRANGLER_REGISTRY_PATH, XDG_CONFIG_HOME } = process.env
  if (WRANGLER_REGISTRY_PATH) return WRANGLER_REGISTRY_PATH
  const inHome = join(homedir(), '.wrangler')
  if (existsSync(inHome)) return join(inHome, 'registry')
  const configHome = XDG_CONFIG_HOME || join(homedir(), CONFIG_HOMES[process.platform] ?? '.config')
  return join(configHome, '.wrangler', 'registry')
}
