/** `mintonce demo`: runs a scripted scenario on the sandbox, with a PostgreSQL server if one is installed. */
import { type Config, readConfig } from '../../src/config/config.ts'
import type { Fetch } from '../../src/core/deps.ts'
import { createHttpsClient } from '../../src/k8s/node-https.ts'
import { sendOver } from '../../src/k8s/send.ts'
import { VERSION } from '../../src/version.ts'
import { INSTALL_ADVICE, startPostgresql, type TemporaryServer } from '../local-server/database/postgresql.ts'
import { listen } from '../local-server/dev.ts'
import { openExample } from '../local-server/example.ts'
import { createDeps } from '../shared/command-services.ts'
import { platformStory } from './platform-story.ts'
import { type Stage, type Story, tell } from './story.ts'
import { teamStory } from './team-story.ts'

interface DemoOptions {
  readonly platform: boolean
}

type Print = Stage['print']

/** Runs the demo, and returns whether all steps passed. */
export async function runDemo({ platform }: DemoOptions, rolesFolder: URL, print: Print): Promise<boolean> {
  if (platform) return runWithoutDatabase(platformStory, rolesFolder, print)
  const server = await startPostgresql()
  if ('problem' in server) {
    print(`${server.problem}. For the full demo, ${INSTALL_ADVICE}.\n`)
    return runWithoutDatabase(teamStory, rolesFolder, print)
  }
  return runOnDatabase(server, rolesFolder, print)
}

async function runOnDatabase(server: TemporaryServer, rolesFolder: URL, print: Print): Promise<boolean> {
  print(
    `mintonce ${VERSION}, with a temporary PostgreSQL ${server.version} server on ${server.host}:${server.port}.`,
  )
  print('The real mint service, operator and Login controller run on an in-memory Kubernetes API.')
  print('Each step shows the command that you would type, and sends the equivalent request.')
  const { openDatabaseSandbox } = await import('../local-server/database/database-sandbox.ts')
  const { databaseStory } = await import('./database-story.ts')
  const config = await demoConfig()
  const { admin, kube, close } = await openDatabaseSandbox(server, config, rolesFolder)
  return whileServing(config, kube, (service) =>
    tell(databaseStory(server), { ...service, admin, print }),
  ).finally(close)
}

async function runWithoutDatabase(story: Story, rolesFolder: URL, print: Print): Promise<boolean> {
  const { config, admin, kube } = await openSandboxFor(story, rolesFolder)
  return whileServing(config, kube, (service) => {
    print(`mintonce ${VERSION}: passwords, from the request to the check that a database makes.`)
    print(
      `The real server listens on ${service.baseUrl}. The cluster is a sandbox in memory, with no database.`,
    )
    if (story === teamStory)
      print('Each step shows the command that you would type, and sends its request to that server.')
    return tell(story, { ...service, admin, print })
  })
}

async function whileServing(
  config: Config,
  kube: Fetch,
  run: (service: Pick<Stage, 'baseUrl' | 'fetch'>) => Promise<boolean>,
): Promise<boolean> {
  const serving = await listen(config, sendOver(kube))
  // The global fetch is not used, because it may repeat a request.
  const { fetch } = createHttpsClient(undefined)
  return run({ baseUrl: serving.origin, fetch }).finally(serving.stop)
}

/** Returns the settings for the demo. They ignore the environment, so that every run is the same. */
const demoConfig = (): Promise<Config> => readConfig({ PORT: '0', MINTONCE_LOG_LEVEL: 'error' })

export async function openSandboxFor({ objects, users }: Story, rolesFolder: URL) {
  const config = await demoConfig()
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
