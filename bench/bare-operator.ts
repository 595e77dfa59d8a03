/** The least that an operator can do: it watches one Secret, and sends one statement for each change. It checks nothing. */
import { once } from 'node:events'
import { get } from 'node:https'
import { createInterface } from 'node:readline'
import pg from 'pg'

export interface BareOperator {
  readonly kube: { readonly url: string; readonly ca: string; readonly token: string }
  readonly database: pg.ClientConfig
  readonly namespace: string
  readonly secret: string
}

const { kube, database, namespace, secret }: BareOperator = JSON.parse(process.env.OPERATOR ?? '')
const client = new pg.Client(database)
await client.connect()

// Without a version, the watch waits for a fresh cache, and can fail with an old etcd.
const query = `watch=1&resourceVersion=0&fieldSelector=metadata.name=${secret}`
const request = get(`${kube.url}/api/v1/namespaces/${namespace}/secrets?${query}`, {
  ca: kube.ca,
  headers: { authorization: `Bearer ${kube.token}` },
})
const [events] = await once(request, 'response')
for await (const line of createInterface({ input: events })) {
  const { type, object } = JSON.parse(line)
  const { username, password } = object.data
  if (type === 'ADDED') console.log('watching')
  else await client.query(`ALTER ROLE "${atob(username)}" PASSWORD '${atob(password)}'`)
}
