import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { eventually } from '../support/eventually.ts'
import { inPlaceAsCurrentUser } from '../support/processes/place.ts'
import { freePorts } from '../support/processes/ports.ts'
import { installJava, installKafka, KAFKA_VERSION, SHORT_LIVED } from '../support/tools/java.ts'
import type { Engine } from './engine.ts'

export interface Kafka extends Engine {
  /** Logs in with a value for the client's setting `sasl.jaas.config`. */
  readonly loginWith: (jaasConfig: string) => Promise<boolean>
}

const SCRAM_MODULE = 'org.apache.kafka.common.security.scram.ScramLoginModule required'

/** One broker. As with Strimzi, clients log in with SCRAM-SHA-512, and the operator has another listener. */
export async function startKafka(): Promise<Kafka> {
  const java = join(await installJava(), 'bin/java')
  const flags = [...SHORT_LIVED, '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn', '-cp', await installKafka()]
  const [controller, operator = '', clients = ''] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`)

  return inPlaceAsCurrentUser('kafka', async (place) => {
    const settings = [
      'process.roles=broker,controller',
      'node.id=1',
      `log.dirs=${join(place.folder, 'data')}`,
      'log.cleaner.dedupe.buffer.size=2000000',
      `controller.quorum.voters=1@${controller}`,
      `listeners=CONTROLLER://${controller},OPERATOR://${operator},CLIENTS://${clients}`,
      'listener.security.protocol.map=CONTROLLER:PLAINTEXT,OPERATOR:PLAINTEXT,CLIENTS:SASL_PLAINTEXT',
      'controller.listener.names=CONTROLLER',
      'inter.broker.listener.name=OPERATOR',
      'sasl.enabled.mechanisms=SCRAM-SHA-512',
      `listener.name.clients.scram-sha-512.sasl.jaas.config=${SCRAM_MODULE};`,
      // On a busy machine, the controller must not give up on the broker.
      'broker.session.timeout.ms=300000',
      'initial.broker.registration.timeout.ms=300000',
    ]
    const file = join(place.folder, 'server.properties')
    await writeFile(file, settings.join('\n'))
    const format = ['format', '--config', file, `--cluster-id=${randomBytes(16).toString('base64url')}`]
    await place.run(java, [...flags, 'kafka.tools.StorageTool', ...format])

    const client = startClient(java, [
      ...flags,
      join(import.meta.dirname, 'KafkaClient.java'),
      operator,
      clients,
    ])
    const answers = async () => {
      if (!(await client.ask('ping'))) throw new Error('the broker has not registered yet')
    }
    await place.serve(java, [...flags, 'kafka.Kafka', file], { answers }).catch((error: unknown) => {
      client.stop()
      throw error
    })

    const loginWith = (jaasConfig: string) => client.ask('login', jaasConfig)
    const login = (username: string, password: string) =>
      loginWith(`${SCRAM_MODULE} username="${username}" password="${password}";`)
    return {
      name: 'Kafka',
      version: KAFKA_VERSION,
      async apply(username, password) {
        await client.ask('set', username, password)
        await eventually('the broker has the password from its controller', () => login(username, password))
      },
      login,
      loginWith,
      async stop() {
        client.stop()
        await place.close()
      },
    }
  })
}

/** KafkaClient.java answers in the order of the questions, and ends with its input. */
function startClient(java: string, args: readonly string[]) {
  const child = spawn(java, args, { stdio: 'pipe' })
  const answers = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
  let log = ''
  child.stderr.on('data', (chunk) => {
    log = `${log}${chunk}`.slice(-4000)
  })
  // `ask` reports that it has ended.
  child.stdin.on('error', () => {})
  return {
    async ask(...words: readonly string[]): Promise<boolean> {
      child.stdin.write(`${words.join('\t')}\n`)
      const { value = `it has ended:\n${log}` } = await answers.next()
      if (value !== 'true' && value !== 'false') throw new Error(`Kafka's client: ${value}`)
      return value === 'true'
    },
    stop: () => void child.kill('SIGKILL'),
  }
}
