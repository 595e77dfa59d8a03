/** Logins to the examples' PostgreSQL and web servers, from inside the cluster. */
import { get, kubectl } from '../support/node/cluster.ts'

/** Logs in as `web`. Returns that name, or the error. */
export const psql = (password: string): Promise<string> =>
  kubectl(
    'exec orders-1 -c postgres -- psql',
    `host=orders-rw user=web dbname=app password=${password}`,
    '-Atc',
    'select session_user',
  ).catch(String)

/** Returns the HTTP status. Needs the pod `wiki`. */
export const curl = (password: string, address: string, user = 'admin'): Promise<string> =>
  kubectl(
    `exec wiki -- curl -s -o /dev/null -w %{http_code} -H Host:localhost -u ${user}:${password} http://${address}/`,
  )

export const addressOf = async (pods: string, port: number): Promise<string> =>
  `${(await get(pods)).items[0].status.podIP}:${port}`

export const traefikAddress = (): Promise<string> => addressOf('-n traefik pods', 8000)
