import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { type Auth, type Db, MongoClient, MongoServerError } from 'mongodb'
import { inPlaceAsCurrentUser } from '../support/processes/place.ts'
import { freePorts } from '../support/processes/ports.ts'
import { fromCondaForge } from '../support/tools/conda.ts'
import type { Engine } from './engine.ts'

const AUTHENTICATION_FAILED = 18

/** What examples/mongodb-format-webhook/README.md grants to the job that applies stored values. */
const PRIVILEGES = [
  { resource: { db: 'admin', collection: '' }, actions: ['createUser'] },
  { resource: { db: 'admin', collection: 'system.users' }, actions: ['find', 'update'] },
]

export const installMongodb = (): Promise<string> => fromCondaForge('mongodb=8.3.7')

interface Mongodb extends Engine {
  /** Creates or updates a user from a plaintext password, as the Percona operator does. */
  readonly setPassword: (username: string, password: string) => Promise<unknown>
}

/** A standalone MongoDB with access control. */
export async function startMongodb(): Promise<Mongodb> {
  const mongod = join(await installMongodb(), 'mongod')
  const [port = 0] = await freePorts(1)

  /** Opens a new connection each time, because an open one outlives its password. */
  async function connected<T>(auth: Auth | undefined, work: (db: Db) => Promise<T>): Promise<T> {
    const client = new MongoClient(`mongodb://127.0.0.1:${port}`, auth && { auth })
    return work(client.db('admin')).finally(() => client.close())
  }

  return inPlaceAsCurrentUser('mongodb', async (place) => {
    const address = ['--bind_ip=127.0.0.1', `--port=${port}`, '--nounixsocket']
    await place.serve(mongod, [...address, `--dbpath=${place.folder}`, '--auth'], {
      answers: () => connected(undefined, (db) => db.command({ ping: 1 })),
    })
    const root = { username: 'root', password: randomUUID() }
    const job = { username: 'job', password: randomUUID() }
    // A client on localhost may create the first user without logging in.
    await connected(undefined, (db) =>
      db.command({ createUser: root.username, pwd: root.password, roles: ['root'] }),
    )
    const { version } = await connected(root, async (db) => {
      await db.command({ createRole: 'applyCredentials', privileges: PRIVILEGES, roles: [] })
      await db.command({ createUser: job.username, pwd: job.password, roles: ['applyCredentials'] })
      return db.command({ buildInfo: 1 })
    })

    return {
      name: 'MongoDB',
      version,
      apply: (username, stored) => connected(job, (db) => apply(db, username, stored)),
      setPassword: (username, pwd) =>
        connected(root, async (db) => {
          const { users } = await db.command({ usersInfo: username })
          return db.command(
            users.length > 0 ? { updateUser: username, pwd } : { createUser: username, pwd, roles: [] },
          )
        }),
      async login(username, password) {
        try {
          const { authInfo } = await connected({ username, password }, (db) =>
            db.command({ connectionStatus: 1 }),
          )
          return authInfo.authenticatedUsers[0]?.user === username
        } catch (error) {
          if (error instanceof MongoServerError && error.code === AUTHENTICATION_FAILED) return false
          throw error
        }
      },
      stop: place.close,
    }
  })
}

/** The steps in the example's README. */
async function apply(admin: Db, user: string, stored: string): Promise<void> {
  const users = admin.collection('system.users')
  if ((await users.findOne({ user, db: 'admin' })) === null) {
    await admin.command({ createUser: user, pwd: randomUUID(), roles: [] })
  }
  await users.updateOne({ user, db: 'admin' }, { $set: { credentials: JSON.parse(stored) } })
}
