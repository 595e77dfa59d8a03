/** The SQL that closes or accepts a bypass. An entry has `read`, so the operator closes nothing by itself. */
import { expect } from 'vitest'
import type { Application, Entry } from './application.ts'
import { type Remedy, runRemedy } from './remedy.ts'

const [CLOSE, ACCEPT] = [0, 1]

/** The status replaces a line break, and the other characters could end a name or a script. */
const ODD = `"odd\n\\ "" ' $$ %s;"`

const EVENTS = `SET ROLE $DB_owner; CREATE TABLE events (tenant text, month int) PARTITION BY LIST (month);
  CREATE TABLE ${ODD} PARTITION OF events FOR VALUES IN (0); INSERT INTO events VALUES ('a', 0), ('b', 0);
  ALTER TABLE events ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON events USING (tenant = 'a');`
const MORE_PARTITIONS = `DO $more$ BEGIN FOR i IN 1..60 LOOP
  EXECUTE format('CREATE TABLE events_%1$s PARTITION OF events FOR VALUES IN (%1$s)', i); END LOOP; END $more$`
const ROUTINES = `SET ROLE $DB_owner;
  CREATE FUNCTION ${ODD}(int) RETURNS int SECURITY DEFINER SET search_path = pg_catalog, pg_temp RETURN 1;
  CREATE PROCEDURE tidy() SECURITY DEFINER SET search_path = pg_catalog, pg_temp LANGUAGE sql AS ''`
const CALLS = [`SELECT ${ODD}(1)`, 'CALL tidy()']
const VIEWS = `SET ROLE $DB_owner; CREATE TABLE notes AS SELECT 1 AS id; ALTER TABLE notes ENABLE ROW LEVEL SECURITY;
  CREATE VIEW ${ODD} AS TABLE notes; CREATE MATERIALIZED VIEW stored AS TABLE notes`
const VIEW_QUERIES = [`TABLE ${ODD}`, 'TABLE stored']
const DEFINER = 'SECURITY DEFINER SET search_path = public, pg_temp'
const OF_NOTES = `SET ROLE $DB_owner; CREATE TABLE notes (); ALTER TABLE notes ENABLE ROW LEVEL SECURITY;
  CREATE PROCEDURE tidy() ${DEFINER} LANGUAGE sql AS 'DELETE FROM notes'`
/** What the operator leaves when it closes a routine. */
const CLOSED = `${ROUTINES}; GRANT EXECUTE ON ROUTINE ${ODD}, tidy TO $DB_write; REVOKE EXECUTE ON ROUTINE ${ODD}, tidy FROM PUBLIC`

/** Expects which of `read` and `write` can run the statements. */
const allows =
  (levels: readonly ('read' | 'write')[], statements: readonly string[]) =>
  async (application: Application) => {
    for (const level of ['read', 'write'] as const)
      for (const sql of statements) await expectAllowed(application[level], sql, levels.includes(level))
  }

async function expectAllowed(entry: Entry, sql: string, isAllowed: boolean): Promise<void> {
  if (isAllowed) await entry.query(sql)
  else await expect(entry.query(sql)).rejects.toThrow('permission denied')
}

async function usesOnlyParent(application: Application): Promise<void> {
  await allows([], [`TABLE ${ODD}`])(application)
  await allows(['read', 'write'], ['TABLE events'])(application)
  await application.write.query("INSERT INTO events VALUES ('a', 0)")
}

export const BYPASS_REMEDIES: readonly Remedy[] = [
  {
    title: 'a bypass through a partition is closed',
    printedBy: 'bypasses/partitions.ts describe',
    says: 'through the partitions',
    cause: EVENTS,
    script: CLOSE,
    uses: usesOnlyParent,
  },
  {
    title: 'a bypass through more partitions than a message names is closed',
    printedBy: 'bypasses/partitions.ts describe',
    says: 'through the partitions',
    cause: `${EVENTS} ${MORE_PARTITIONS}`,
    script: CLOSE,
    uses: usesOnlyParent,
  },
  {
    title: 'a bypass through a partition is accepted, also for later partitions',
    printedBy: 'bypasses/partitions.ts describe',
    says: '_write" can bypass',
    cause: EVENTS,
    script: ACCEPT,
    async follow(application) {
      // Each access level needs its own decision.
      expect(await application.findings()).toEqual([expect.stringContaining('_read" can bypass')])
      await runRemedy(application, '_read" can bypass', ACCEPT)
      await application.owner.query('CREATE TABLE later PARTITION OF events DEFAULT')
    },
    uses: allows(['read', 'write'], [`TABLE ${ODD}`, 'TABLE later']),
  },
  {
    title: 'a bypass through definer routines is closed',
    printedBy: 'bypasses/routines.ts describe',
    says: 'can call SECURITY DEFINER routines',
    cause: ROUTINES,
    script: CLOSE,
    uses: allows(['write'], CALLS),
  },
  {
    title: 'a bypass through definer routines is accepted',
    printedBy: 'bypasses/routines.ts describe',
    says: 'can call SECURITY DEFINER routines',
    cause: ROUTINES,
    script: ACCEPT,
    uses: allows(['read', 'write'], CALLS),
  },
  {
    title: 'a bypass through a definer routine is closed to write too',
    printedBy: 'bypasses/routines.ts describe',
    says: 'can call SECURITY DEFINER routines',
    cause: OF_NOTES,
    script: CLOSE,
    uses: allows([], ['CALL tidy()']),
  },
  {
    title: 'a bypass through a definer routine is accepted only for write',
    printedBy: 'bypasses/routines.ts describe',
    says: '_write" can call SECURITY DEFINER routines',
    cause: OF_NOTES,
    script: ACCEPT,
    follow: (application) => runRemedy(application, '_read" can call', CLOSE),
    uses: allows(['write'], ['CALL tidy()']),
  },
  {
    title: 'closed routines are opened',
    printedBy: 'bypasses/routines.ts describeClosed',
    says: 'are closed to the role',
    cause: CLOSED,
    uses: allows(['read', 'write'], CALLS),
  },
  {
    title: 'closed routines are to stay closed',
    printedBy: 'bypasses/routines.ts describeClosed',
    says: 'are closed to the role',
    cause: CLOSED,
    script: 1,
    uses: allows(['write'], CALLS),
  },
  {
    title: 'a bypass through views is closed',
    printedBy: 'bypasses/views.ts describe',
    says: 'through views',
    cause: VIEWS,
    script: CLOSE,
    uses: allows([], VIEW_QUERIES),
  },
  {
    title: 'a bypass through views is accepted',
    printedBy: 'bypasses/views.ts describe',
    says: 'through views',
    cause: VIEWS,
    script: ACCEPT,
    uses: allows(['read', 'write'], VIEW_QUERIES),
  },
]
