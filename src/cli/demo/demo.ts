/** `mintonce demo`: runs a scripted scenario against the real server, backed by a sandbox. */
import { readConfig } from '../../config/config.ts'
import { createHttpsClient } from '../../k8s/node-https.ts'
import { sendOver } from '../../k8s/send.ts'
import { createDeps } from '../../node/command-services.ts'
import { VERSION } from '../../version.ts'
import { listen } from '../local-server/dev.ts'
import { openExample } from '../local-server/example.ts'
import { platformStory } from './platform-story.ts'
import { type Story, tell } from './story.ts'
import { teamStory } from './team-story.ts'

interface DemoOptions {
  readonly platform: boolean
}

/** Returns whether all steps passed. */
export async function runDemo(
  { platform }: DemoOptions,
  rolesFolder: URL,
  print: (text: string) => void,
): Promise<boolean> {
  const story = platform ? platformStory : teamStory
  const { config, admin, kube } = await openSandboxFor(story, rolesFolder)
  const serving = await listen(config, sendOver(kube))
  print(`mintonce ${VERSION}: one password, from the request to the check that a database makes.`)
  print(`The real server listens on ${serving.origin}. The cluster is a sandbox in memory, with no database.`)
  if (!platform)
    print('Each step shows the command that you would type, and sends its request to that server.')
  try {
    // The global fetch may repeat a request.
    const { fetch } = createHttpsClient(undefined)
    return await tell(story, { baseUrl: serving.origin, fetch, admin, print })
  } finally {
    await serving.stop()
  }
}

/** Ignores the environment, so that every run is the same. */
export async function openSandboxFor({ apiGroup, objects, users }: Story, rolesFolder: URL) {
  const config = await readConfig({ PORT: '0', MINTONCE_LOG_LEVEL: 'error', MINTONCE_API_GROUP: apiGroup })
  const { audiences } = config
  const sandbox = await openExample({
    deps: createDeps(config),
    rolesFolder,
    audiences,
    moreObjects: objects,
  })
  for (const { token, ...user } of users) sandbox.addToken(token, { ...user, audiences })
  return { config, admin: sandbox.admin, kube: sandbox.kube }
}
