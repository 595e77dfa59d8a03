/**
 * SQL that estimates what the routine `p` does. The server records dependencies only for a body in standard SQL, so the
 * words of any other body stand for the objects with those names, even in a comment. Nothing here locks a relation.
 */

/** The words of the body in lower case, and its quoted identifiers. */
const WORDS = `ARRAY(SELECT lower(m[1]) FROM regexp_matches(p.prosrc, '((?:[^[:space:][:punct:]]|_)+)', 'g') m
  UNION SELECT replace(m[1], '""', '"') FROM regexp_matches(p.prosrc, '"((?:[^"]|"")+)"', 'g') m)::name[]`

/** The oids of the relations to which a body in standard SQL is bound. Its caller needs no USAGE on their schemas. */
export const BOUND_RELATIONS = `ARRAY(SELECT refobjid FROM pg_depend
  WHERE (classid, objid, refclassid) = (p.tableoid, p.oid, 'pg_class'::regclass) AND p.prosqlbody IS NOT NULL)`

/** The oids of the relations that the body names. */
export const NAMED_RELATIONS = `(${BOUND_RELATIONS}
  || ARRAY(SELECT unnest(ARRAY(SELECT oid FROM pg_class WHERE relname = word)) FROM unnest(${WORDS}) word))`

/** A condition: the body names another routine, `called`, that meets the condition. An oid below 16384 is built in. */
const calls = (condition: string): string => `EXISTS (SELECT FROM pg_proc called WHERE called.oid = ANY(
    ARRAY(SELECT unnest(ARRAY(SELECT oid FROM pg_proc WHERE proname = word)) FROM unnest(${WORDS}) word)
    || ARRAY(SELECT m[1]::oid FROM regexp_matches(p.prosqlbody::text, ':funcid ([0-9]+)', 'g') m))
  AND called.oid <> p.oid AND (${condition}))`

const IS_DYNAMIC = `(p.prolang NOT IN (SELECT oid FROM pg_language WHERE lanname IN ('sql', 'plpgsql'))
  OR 'execute' = ANY(${WORDS}))`

/** A condition: the routine may use relations that its body does not name. */
export const MAY_USE_ANY_RELATION = `(${IS_DYNAMIC} OR ${calls(
  "called.oid >= 16384 AND called.provolatile <> 'i' OR called.proname ~ '_to_xml'",
)})`

const WRITING_WORDS = 'insert,update,delete,merge,truncate,copy,refresh,create,alter,drop,grant,revoke'

/** A condition: the routine may do more than select. VOLATILE alone says little, because it is the default. */
export const MAY_WRITE = `(p.provolatile = 'v' AND (${IS_DYNAMIC} OR ${WORDS} && '{${WRITING_WORDS}}'
  OR coalesce(p.prosqlbody::text ~ ':commandType [^1]', FALSE)
  OR ${calls("called.provolatile = 'v' AND (called.oid >= 16384 OR called.proname ~ '^(nextval|setval|lo_)')")}))`
