/** Functions and operators that fail if a query finds them in place of PostgreSQL's own. */

const trap = (signature: string, type: string) =>
  `CREATE FUNCTION public.${signature} RETURNS ${type} LANGUAGE plpgsql AS 'BEGIN RAISE ''trapped''; END'`

const operator = (symbol: string, type: string) =>
  `CREATE OPERATOR public.${symbol} (LEFTARG = ${type}, RIGHTARG = ${type}, FUNCTION = public.compare)`

/** Creates them in `public`. Some are a closer match than the real ones, and the others need `public` to come first. */
export const LOOK_ALIKES = [
  trap('quote_ident(name)', 'text'),
  trap('format(text, name, name)', 'text'),
  trap('starts_with(name, text)', 'boolean'),
  trap('current_setting(text)', 'text'),
  trap('set_config(text, text, boolean)', 'text'),
  trap('pg_try_advisory_lock(int, int)', 'boolean'),
  trap('pg_terminate_backend(int)', 'boolean'),
  ...['text', 'name'].flatMap((type) => [
    trap(`compare(${type}, ${type})`, 'boolean'),
    operator('=', type),
    operator('<>', type),
  ]),
].join('; ')
