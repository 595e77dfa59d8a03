/** Logins to the examples' PostgreSQL and web servers. Tests poll with these, and `kubectl exec` would cost far more. */
import { get } from '../support/node/cluster.ts'
import { command, succeed } from '../support/processes/command.ts'

/** Logs in as `web`. Returns that name, or the error. */
export async function psql(password: string): Promise<string> {
  const { podIP } = (await get('pod orders-1')).status
  const login = `host=${podIP} user=web dbname=app password=${password}`
  const { stdout, stderr } = await command('psql', [login, '-XAtc', 'select session_user'])
  return `${stdout}${stderr}`
}

/** Returns the HTTP status. */
export const curl = (password: string, address: string, user = 'admin'): Promise<string> =>
  succeed('curl', [
    ...['-s', '--noproxy', '*', '-o', '/dev/null', '-w', '%{http_code}'],
    ...['-H', 'Host: localhost', '-u', `${user}:${password}`, `http://${address}/`],
  ])

export const addressOf = async (pods: string, port: number): Promise<string> =>
  `${(await get(pods)).items[0].status.podIP}:${port}`

export const traefikAddress = (): Promise<string> => addressOf('-n traefik pods', 8000)
