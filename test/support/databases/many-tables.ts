/** A large PostgreSQL database, for a test and for the benchmark. */
import { type DatabaseServer, newPassword, runOnce } from './server.ts'

/** The settings in which a test server differs from a new installation, apart from `fsync`. */
export const DEFAULT_SETTINGS = { autovacuum: 'on', shared_buffers: '128MB', max_prepared_transactions: 0 }

/** Creates a database of the role `app`, with the tables t1, t2 and so on. Each has a sequence. */
export async function createManyTables(server: DatabaseServer, database: string, count: number) {
  const login = { username: `${database}_user`, password: newPassword() }
  await server.asAdmin(`CREATE USER ${login.username} PASSWORD '${login.password}' IN ROLE app`)
  await server.asAdmin(`CREATE DATABASE ${database} OWNER app`)
  // One transaction for all of them would fill the lock table.
  const createTables = `DO $$ BEGIN FOR i IN 1..${count} LOOP
    EXECUTE format('CREATE TABLE t%s (id SERIAL)', i);
    IF i % 100 = 0 THEN COMMIT; END IF;
  END LOOP; END $$`
  const client = await server.connect(login.username, login.password, { database })
  await runOnce(client, 'SET ROLE app', createTables)
  return login
}
