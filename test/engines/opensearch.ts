import { cp, glob, mkdir, readFile, writeFile } from 'node:fs/promises'
import { type RequestOptions, request } from 'node:https'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { createAuthority, issue, type KeyPair } from '../support/certificates.ts'
import { inPlace } from '../support/processes/place.ts'
import { freePorts } from '../support/processes/ports.ts'
import { installJava, installOpenSearch, SHORT_LIVED } from '../support/tools/java.ts'
import type { Engine } from './engine.ts'

export interface OpenSearch extends Pick<Engine, 'login' | 'stop'> {
  readonly port: number
  /** The keys of a TLS Secret for the client CN=admin. */
  readonly adminTls: TlsFiles
  /** Calls the security API with that certificate, and returns its answer. */
  readonly asAdmin: (method: string, path: string, body?: object) => Promise<object>
}

type TlsFiles = Readonly<Record<'ca.crt' | 'tls.crt' | 'tls.key', string>>

/** The files of the example's ConfigMap. */
type Configuration = Readonly<Record<'opensearch.yml' | 'internal_users.yml', string>>

const SERVER_USAGE = ['extendedKeyUsage=serverAuth,clientAuth', 'subjectAltName=DNS:localhost,IP:127.0.0.1']

/** One node with the security plug-in. It refuses to run as root, so it gets a copy of its home folder. */
export async function startOpenSearch(configuration: Configuration): Promise<OpenSearch> {
  const [installation, java] = [await installOpenSearch(), await installJava()]
  const [port = 0, transportPort] = await freePorts(2)

  return inPlace('opensearch', async (place) => {
    const home = join(place.folder, 'home')
    const config = join(home, 'config')
    await cp(installation, home, { recursive: true })

    const authority = await createAuthority(place.folder, 'ca')
    const readTls = async ({ certFile, keyFile }: KeyPair): Promise<TlsFiles> => ({
      'ca.crt': await readFile(authority.certFile, 'utf8'),
      'tls.crt': await readFile(certFile, 'utf8'),
      'tls.key': await readFile(keyFile, 'utf8'),
    })
    const adminTls = await readTls(await authority.clientFor('admin'))
    const serverTls = await readTls(
      await issue(place.folder, 'server', '/CN=localhost', SERVER_USAGE, authority),
    )
    await mkdir(join(config, 'tls'))
    for (const [name, content] of Object.entries(serverTls))
      await writeFile(join(config, 'tls', name), content)

    const settings = [
      configuration['opensearch.yml'].replace('0.0.0.0', '127.0.0.1'),
      `http.port: ${port}`,
      'transport.host: 127.0.0.1',
      `transport.port: ${transportPort}`,
      // On a disk that is nearly full, it would not create its index of users.
      'cluster.routing.allocation.disk.threshold_enabled: false',
    ]
    await writeFile(join(config, 'opensearch.yml'), settings.join('\n'))
    await writeFile(
      join(config, 'opensearch-security/internal_users.yml'),
      configuration['internal_users.yml'],
    )
    await writeFile(join(config, 'jvm.options'), SHORT_LIVED.join('\n'))
    await place.give(home)
    for await (const path of glob(join(home, '**'))) await place.give(path)

    function send(method: string, path: string, options: RequestOptions, body?: object) {
      const target = { host: '127.0.0.1', port, method, path, ca: adminTls['ca.crt'] }
      const headers = { 'Content-Type': 'application/json' }
      return new Promise<{ status: number | undefined; body: string }>((resolve, reject) => {
        request({ ...target, headers, agent: false, ...options }, (response) =>
          text(response).then((body) => resolve({ status: response.statusCode, body }), reject),
        )
          .on('error', reject)
          .end(body && JSON.stringify(body))
      })
    }

    async function asAdmin(method: string, path: string, body?: object): Promise<object> {
      const identity = { cert: adminTls['tls.crt'], key: adminTls['tls.key'] }
      const answer = await send(method, `/_plugins/_security/api/${path}`, identity, body)
      if (answer.status !== 200 && answer.status !== 201) throw new Error(`${answer.status} ${answer.body}`)
      return JSON.parse(answer.body)
    }

    async function login(username: string, password: string): Promise<boolean> {
      const { status, body } = await send('GET', '/_search', { auth: `${username}:${password}` })
      if (status !== 200 && status !== 401) throw new Error(`${status} ${body}`)
      return status === 200
    }

    // It answers 503 until it has loaded its users.
    const answers = () => login('nobody', 'nothing')
    await place.serve('env', [`OPENSEARCH_JAVA_HOME=${java}`, join(home, 'bin/opensearch')], { answers })
    return { port, adminTls, asAdmin, login, stop: place.close }
  })
}
