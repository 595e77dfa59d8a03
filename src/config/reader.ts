/**
 * Typed access to environment variables, for the other files of this folder. A getter does not throw on an invalid
 * value: it records the problem, and `throwIfRejected` reports all problems at the end.
 */

export type Variables = Readonly<Record<string, string | undefined>>

export type VariableReader = ReturnType<typeof createVariableReader>

/** Reads environment variables and collects every mistake. An empty variable counts as unset. */
export function createVariableReader(env: Variables) {
  const problems: string[] = []
  const unread = new Set(Object.keys(env))
  const reject = (name: string, problem: string): void => void problems.push(`${name}: ${problem}`)
  const text = (name: string): string | undefined => {
    unread.delete(name)
    return env[name] || undefined
  }
  const oneOf = <T extends string>(name: string, fallback: T, choices: readonly T[]): T => {
    const chosen = choices.find((choice) => choice === (text(name) ?? fallback))
    if (chosen === undefined) reject(name, `must be one of ${choices.join(', ')}`)
    return chosen ?? fallback
  }
  const whole = (name: string, fallback: number, min: number, max: number): number => {
    const value = text(name) ?? String(fallback)
    if (/^\d+$/.test(value) && Number(value) >= min && Number(value) <= max) return Number(value)
    reject(name, `must be a whole number from ${min} to ${max}`)
    return fallback
  }
  return {
    reject,
    text,
    oneOf,
    whole,
    isOn: (name: string): boolean => oneOf(name, 'off', ['off', 'on']) === 'on',
    port: (name: string): number | undefined => (text(name) ? whole(name, 0, 0, 65_535) : undefined),
    words: (name: string): readonly string[] => text(name)?.match(/\S+/g) ?? [],
    list: (name: string, fallback: readonly string[] = []): readonly string[] =>
      (text(name)?.split(',') ?? fallback).map((item) => item.trim()).filter(Boolean),
    matching(name: string, fallback: string, pattern: RegExp, what: string): string {
      const value = text(name) ?? fallback
      if (!pattern.test(value)) reject(name, `must be ${what}, such as ${fallback}`)
      return value
    },
    /** The variables that no getter has asked for. */
    unread: (): readonly string[] => [...unread],
    throwIfRejected(): void {
      if (problems.length > 0) throw new Error(`bad configuration:\n  ${problems.join('\n  ')}`)
    },
  }
}
