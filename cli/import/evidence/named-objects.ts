/**
 * Finds the Secrets and ConfigMaps that a configuration names. An application reads those through the API, or gives them
 * to the pods that it creates. The text may be a template in any syntax, so it is not parsed. A name counts only under a
 * setting that is called after its kind, because a host or a database often has the same name as a Secret.
 */
import type { ObjectRef } from '../../../src/k8s/pods/spec.ts'

/**
 * A Secret or ConfigMap that a configuration seems to name. Never show or request a Secret by this name before it
 * matches a known one, because `client_secret: TEXT` looks the same.
 */
export interface NamedObject {
  readonly name: string
  /** The key that the setting selects, if any. */
  readonly key?: string | undefined
}

const QUOTE = String.raw`(?:\\?["'])?`

/**
 * Returns a pattern for the settings that are called after a kind, such as `secretKeyRef:`, `"env_secrets":`,
 * `PASSWORD_SECRET_NAME=` and `--configmap `.
 */
const settingFor = (noun: string): RegExp =>
  new RegExp(
    String.raw`${noun}s?(?:[-_.]?(?:key[-_]?ref|ref|name)s?)?(?:${QUOTE} ?[:=]|(?<=--[-\w]{1,64}) ) {0,16}`,
    'gi',
  )

const SETTINGS = { Secret: settingFor('secret'), ConfigMap: settingFor('config[-_]?map') }
const MAX_VALUE_LENGTH = 2048
const COMMENT_LINE = /^[ \t]*[#;].*/gm
const SCALAR = new RegExp(String.raw`^${QUOTE}([-\w.,]+)`)

/**
 * Finds the objects of this kind that the value names. `setting` is the name of the variable or the key that has the
 * value.
 */
export function findNamedObjects(
  kind: ObjectRef['kind'],
  value: string,
  setting = '',
): readonly NamedObject[] {
  const nested = value.includes('\n') ? `\n${value}`.replaceAll('\n', '\n  ') : value
  const text = `${setting}: ${nested}`.replace(COMMENT_LINE, '')
  return [...text.matchAll(SETTINGS[kind])].flatMap(({ 0: match, index }) => {
    const rest = text.slice(index + match.length, index + match.length + MAX_VALUE_LENGTH)
    const scalar = SCALAR.exec(rest)?.[1]
    if (scalar) return scalar.split(',').flatMap((name) => (name ? { name } : []))
    const flow = /^["']?(\{[^}]*|\[[^\]]*)/.exec(rest)?.[1]
    if (flow) return readCollection(flow)
    const isBlock = /^(#.*)?\r?\n/.test(rest)
    return isBlock
      ? readCollection(readBlock(text.slice(text.lastIndexOf('\n', index) + 1, index), rest))
      : []
  })
}

/** The lines of YAML that belong to a setting. `start` is the beginning of its own line. */
function readBlock(start: string, rest: string): string {
  const column = start.search(/[^- ]|$/)
  const lines = rest.split('\n').slice(1)
  const end = lines.findIndex((line) => line.trim() !== '' && line.search(/[^- ]|$/) <= column)
  return lines.slice(0, end < 0 ? undefined : end).join('\n')
}

function readField(text: string, field: string): readonly string[] {
  const pattern = new RegExp(String.raw`(?<![-\w])${field}${QUOTE} ?[:=] *${QUOTE}([-\w.]+)`, 'g')
  return [...text.matchAll(pattern)].map(([, value = '']) => value)
}

/** Reads a list of names, or one or more references with a name and a key. */
function readCollection(text: string): readonly NamedObject[] {
  if (!/[:=]/.test(text)) return (text.match(/\w[-\w.]*/g) ?? []).map((name) => ({ name }))
  const [names, keys] = [readField(text, 'name'), readField(text, 'key')]
  return names.map((name) => ({ name, key: names.length === 1 && keys.length === 1 ? keys[0] : undefined }))
}
