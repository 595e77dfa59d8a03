/** Servers that run on Java: OpenSearch with its security plug-in, and Kafka. Only the full run needs them. */
import { globSync } from 'node:fs'
import { mkdir, rename, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { succeed } from '../processes/command.ts'
import { cachedFolder, report } from './cache.ts'
import { unpackFromCondaForge } from './conda.ts'
import { fromDebian } from './debian.ts'
import { installed } from './path.ts'

/** Maven Central has no security plug-in for OpenSearch 3. */
export const OPENSEARCH_VERSION = '2.19.1'
export const KAFKA_VERSION = '4.3.1'
const DEPENDENCY_PLUGIN = 'org.apache.maven.plugins:maven-dependency-plugin:3.6.1'

/** Options for a JVM that runs for a minute or two: it then needs much less memory and CPU time. */
export const SHORT_LIVED = ['-Xmx400m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1'] as const

/** The folder of Debian's JDK 17. Kafka needs at least that version, and OpenSearch 2 does not start on the newest ones. */
export async function installJava(): Promise<string> {
  const find = () => globSync('/usr/lib/jvm/java-17-openjdk-*/bin/javac')[0]
  if (find() === undefined) await fromDebian(['openjdk-17-jdk-headless'])
  const compiler = find()
  if (compiler === undefined) throw new Error('JDK 17 is still missing after its installation')
  return dirname(dirname(compiler))
}

/** Runs a goal of Maven's dependency plug-in. Maven's own settings say where artifacts come from. */
async function download(goal: string, flags: readonly string[], cwd: string): Promise<void> {
  const env = { JAVA_HOME: await installJava() }
  if (!installed('mvn')) await fromDebian(['maven'])
  const args = ['--batch-mode', '--quiet', `${DEPENDENCY_PLUGIN}:${goal}`, `-DoutputDirectory=${cwd}`]
  // Maven prints its errors to stdout, which `succeed` does not show.
  await succeed('sh', ['-c', 'mvn "$@" >&2', 'mvn', ...args, ...flags], { cwd, env })
}

/** Returns OpenSearch's home folder, laid out as in its image. */
export async function installOpenSearch(): Promise<string> {
  const folder = await cachedFolder(`opensearch-${OPENSEARCH_VERSION}`, [], async (folder) => {
    report(`installing OpenSearch ${OPENSEARCH_VERSION} from conda-forge, and its plug-in with Maven (once)`)
    const [conda, home] = [join(folder, 'conda'), join(folder, 'home')]
    await unpackFromCondaForge(`opensearch=${OPENSEARCH_VERSION}`, conda)
    await rename(join(conda, 'libexec/opensearch'), home)
    await rm(conda, { recursive: true })

    const version = `${OPENSEARCH_VERSION}.0`
    await download('copy', [`-Dartifact=org.opensearch.plugin:opensearch-security:${version}:zip`], folder)
    const zip = join(folder, `opensearch-security-${version}.zip`)
    const plugin = join(home, 'plugins/opensearch-security')
    await mkdir(plugin, { recursive: true })
    await succeed(join(await installJava(), 'bin/jar'), ['--extract', '--file', zip], { cwd: plugin })
    await rename(join(plugin, 'config'), join(home, 'config/opensearch-security'))
    await rm(zip)
  })
  return join(folder, 'home')
}

const KAFKA_POM = `<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>test</groupId>
  <artifactId>kafka</artifactId>
  <version>1</version>
  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId>
      <artifactId>kafka_2.13</artifactId>
      <version>${KAFKA_VERSION}</version>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-simple</artifactId>
      <version>1.7.36</version>
    </dependency>
  </dependencies>
</project>`

/** Returns the class path of Kafka's broker and client. */
export async function installKafka(): Promise<string> {
  const folder = await cachedFolder(`kafka-${KAFKA_VERSION}`, [], async (folder) => {
    report(`installing Kafka ${KAFKA_VERSION} with Maven (once)`)
    await writeFile(join(folder, 'pom.xml'), KAFKA_POM)
    await download('copy-dependencies', [], folder)
  })
  return join(folder, '*')
}
