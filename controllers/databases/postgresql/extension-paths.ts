/** Recognizes the schemas that an extension appends to the `search_path` of its database when it is installed. */
import type { Setting } from '../setting.ts'

/** The schemas of postgis_topology and postgis_tiger_geocoder, whose functions work only with them on the search path. */
const SCHEMAS = ['topology', 'tiger']
const DEFAULT_PATH = '"$user", public'

const listExtensionSchemas = ({ name, value }: Setting): readonly string[] =>
  name === 'search_path' ? SCHEMAS.filter((schema) => value.split(', ').includes(schema)) : []

/**
 * Whether the setting is a search_path to which extensions have appended their schemas, and which was the default or a
 * known value before. `isKnown` tests whether the operator had already recorded a value.
 */
export function isSetByExtension(setting: Setting, isKnown: (earlier: Setting) => boolean): boolean {
  const last = listExtensionSchemas(setting).find((schema) => setting.value.endsWith(`, ${schema}`))
  if (last === undefined) return false
  const earlier = { ...setting, value: setting.value.slice(0, -`, ${last}`.length) }
  return earlier.value === DEFAULT_PATH || isKnown(earlier) || isSetByExtension(earlier, isKnown)
}

/** The default path followed by the schemas of extensions. Undefined if the setting has none, so that it can be reset. */
export function toExtensionPath(setting: Setting): Setting | undefined {
  const schemas = listExtensionSchemas(setting)
  return schemas.length > 0 ? { ...setting, value: [DEFAULT_PATH, ...schemas].join(', ') } : undefined
}
