/** A database with one of each kind of object, and an application that keeps using it. */
import type { Client } from './server.ts'

export const SHOP = `
  CREATE SCHEMA billing;
  CREATE TYPE billing.state AS ENUM ('open', 'paid');
  CREATE TYPE billing.pair AS (a int, b int);
  CREATE TYPE billing.span AS RANGE (subtype = float8);
  CREATE DOMAIN billing.amount AS int CHECK (VALUE >= 0);
  CREATE TABLE public.customers (id serial PRIMARY KEY, name text);
  CREATE TABLE public.log (id int GENERATED ALWAYS AS IDENTITY, what text);
  CREATE TABLE public.scratch (id serial);
  CREATE TABLE billing.orders (id bigserial, customer int REFERENCES public.customers ON DELETE CASCADE,
    state billing.state, amount billing.amount) PARTITION BY HASH (id);
  CREATE TABLE billing.orders_0 PARTITION OF billing.orders FOR VALUES WITH (MODULUS 2, REMAINDER 0);
  CREATE TABLE billing.orders_1 PARTITION OF billing.orders FOR VALUES WITH (MODULUS 2, REMAINDER 1);
  CREATE TABLE billing."odd ""name"" $$ %s; --" (id serial);
  CREATE SEQUENCE billing.numbers;
  CREATE FUNCTION billing.note() RETURNS trigger LANGUAGE plpgsql
    AS 'BEGIN INSERT INTO public.log (what) VALUES (TG_OP); RETURN NULL; END';
  CREATE TRIGGER note AFTER INSERT OR DELETE ON billing.orders FOR EACH ROW EXECUTE FUNCTION billing.note();
  CREATE PROCEDURE billing.tidy() LANGUAGE sql AS 'DELETE FROM public.log';
  CREATE AGGREGATE billing.total(int) (sfunc = int4pl, stype = int);
  CREATE STATISTICS billing.spread ON id, name FROM public.customers;
  CREATE VIEW billing.open AS SELECT * FROM billing.orders WHERE state = 'open';
  CREATE VIEW billing.summary AS SELECT count(*) FROM billing.open;
  CREATE MATERIALIZED VIEW billing.kept AS TABLE billing.summary;
  CREATE VIEW public.roles AS SELECT rolname FROM pg_roles;
  CREATE EXTENSION citext SCHEMA public`

/** They rely on the search_path "billing, public". */
export const QUERIES = [
  `WITH customer AS (INSERT INTO customers (name) VALUES ('a') RETURNING id)
    INSERT INTO orders (customer, state, amount) SELECT id, 'open', nextval('numbers') FROM customer`,
  'TABLE summary',
  "BEGIN; SELECT nextval('customers_id_seq'); INSERT INTO customers (name) VALUES ('b'); COMMIT",
  'DELETE FROM customers',
]

export const MIGRATIONS = [
  'ALTER TABLE scratch ADD COLUMN more int',
  'TRUNCATE scratch RESTART IDENTITY',
  'ALTER TABLE scratch DROP COLUMN more',
  'REFRESH MATERIALIZED VIEW kept',
  'CREATE TABLE passing (id serial)',
  'DROP TABLE passing',
]

/** Repeats the statements until `stop`, which returns the errors. */
export function keepRunning(client: Client, statements: readonly string[]) {
  const errors: string[] = []
  let isStopped = false
  async function run() {
    do {
      for (const sql of statements) await client.query(sql).catch((error) => errors.push(`${sql}: ${error}`))
      await client.query('SELECT pg_sleep(0.005)')
    } while (!isStopped)
  }
  const running = run()
  return async function stop(): Promise<readonly string[]> {
    isStopped = true
    await running
    return errors
  }
}
