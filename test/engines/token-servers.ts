/** Real servers that hand the admin user's password to an external checker, as a managed service does with a token. */
import { once } from 'node:events'
import { globSync } from 'node:fs'
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises'
import { type AddressInfo, createServer } from 'node:net'
import { dirname, join } from 'node:path'
import { copyFromDebian, mariadbInstallation, prepare, serve } from '../support/databases/mysql.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import { createCa, type DatabaseServer, HOST } from '../support/databases/server.ts'
import type { Place } from '../support/processes/place.ts'
import { unpackedFromDebian } from '../support/tools/debian.ts'

export interface TokenServer extends DatabaseServer {
  /** From now on, this is the only valid token. */
  readonly accept: (token: string) => Promise<void>
}

const BIND_REQUEST = 0x60
const [SUCCESS, INVALID_CREDENTIALS] = [0, 49]

/** Answers LDAP simple binds. A request ends with its password, and its message ID has one byte. */
function createLdapChecker(validToken: () => string) {
  return createServer((socket) => {
    let request = Buffer.alloc(0)
    socket.on('error', () => undefined)
    socket.on('data', (chunk: Buffer) => {
      request = Buffer.concat([request, chunk])
      // In BER, a first byte above 0x80 counts the bytes of the length.
      const lengthBytes = Math.max(0, request.readUInt8(1) - 0x80)
      const length = lengthBytes > 0 ? request.readUIntBE(2, lengthBytes) : request.readUInt8(1)
      const body = request.subarray(2 + lengthBytes)
      if (body.length < length) return
      request = Buffer.alloc(0)
      const [, , id = 0, operation] = body
      if (operation !== BIND_REQUEST) return void socket.end()
      const code = body.toString('latin1').endsWith(validToken()) ? SUCCESS : INVALID_CREDENTIALS
      socket.write(Buffer.from([0x30, 12, 2, 1, id, 0x61, 7, 0x0a, 1, code, 4, 0, 4, 0]))
    })
  })
}

export async function startPostgresqlWithLdap(): Promise<TokenServer> {
  const server = await startPostgresql('debian')
  let validToken = 'none yet'
  const checker = createLdapChecker(() => validToken).listen(0, HOST)
  await once(checker, 'listening')
  const { port } = checker.address() as AddressInfo

  const { username } = server.endpoint
  const [{ hba_file: file } = {}] = await server.asAdmin('SHOW hba_file')
  const ldap = `ldap ldapserver=${HOST} ldapport=${port} ldapprefix="cn="`
  await writeFile(
    String(file),
    `hostssl all ${username} ${HOST}/32 ${ldap}\nhost all all ${HOST}/32 scram-sha-256\n`,
  )
  await server.asAdmin(`ALTER ROLE ${username} PASSWORD NULL`)
  await server.asAdmin('SELECT pg_reload_conf()')
  return {
    ...server,
    async accept(token) {
      validToken = token
    },
    async stop() {
      await server.stop()
      checker.close()
    },
  }
}

/** Returns a script that starts `program` with its PAM configuration in the server's folder, instead of /etc/pam.d. */
async function withPrivatePam(place: Place, program: string, tokenFile: string): Promise<string> {
  const root = await unpackedFromDebian('libpam-wrapper')
  const copy = (pattern: string) =>
    copyFromDebian(place, 'libpam-wrapper', globSync(pattern, { cwd: root })[0] ?? pattern)
  const wrapper = await copy('usr/lib/*/libpam_wrapper.so')
  const exportItems = await copy('usr/lib/*/pam_wrapper/pam_get_items.so')
  const checker = join(place.folder, 'check-token')
  await writeFile(checker, `#!/bin/sh\n[ "$PAM_AUTHTOK" = "$(cat ${tokenFile})" ]\n`, { mode: 0o755 })
  const services = join(place.folder, 'pam.d')
  await mkdir(services)
  const rules = [
    // This only asks for the token. pam_exec would truncate it, so the checker reads it from a variable.
    'auth required pam_exec.so expose_authtok /bin/cat',
    `auth required ${exportItems}`,
    `auth required pam_exec.so quiet ${checker}`,
    'account required pam_permit.so',
  ]
  await writeFile(join(services, 'mysql'), `${rules.join('\n')}\n`)
  const script = join(place.folder, 'mariadbd-with-pam')
  const env = `LD_PRELOAD=${wrapper} PAM_WRAPPER=1 PAM_WRAPPER_SERVICE_DIR=${services}`
  await writeFile(script, `#!/bin/sh\nexec env ${env} ${program} "$@"\n`, { mode: 0o755 })
  return script
}

/** pam_wrapper copies the configuration to /tmp, and cannot remove it when the server is killed. */
async function removePamCopies({ folder }: Place): Promise<void> {
  for (const file of globSync('/tmp/pam.*/mysql')) {
    const rules = await readFile(file, 'utf8').catch(() => '')
    if (rules.includes(folder)) await rm(dirname(file), { recursive: true, force: true })
  }
}

export async function startMariadbWithPam(flags: readonly string[]): Promise<TokenServer> {
  const installation = await mariadbInstallation({})
  return installation.inPlace('mariadb-pam', async (place) => {
    const tokenFile = join(place.folder, 'token')
    await copyFromDebian(place, 'mariadb-server', 'usr/lib/mysql/plugin/auth_pam_v1.so')
    const withPam = { ...installation, program: await withPrivatePam(place, installation.program, tokenFile) }
    const authority = await createCa(place)
    const served = await serve(withPam, place, authority, ['--plugin-load-add=auth_pam_v1', ...flags])
    const server = await prepare(withPam, place, authority, served)
    const { username } = server.endpoint
    await server.asAdmin(`ALTER USER ${username}@'%' IDENTIFIED VIA pam`)
    return {
      ...server,
      accept: (token) => writeFile(tokenFile, token),
      stop: () => server.stop().finally(() => removePamCopies(place)),
    }
  })
}
