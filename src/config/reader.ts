/**
 * Typed access to environment variables, for the other files of this folder. A getter does not throw on an invalid
 * value: it records the problem, and `throwIfRejected` reports all problems at the end.
 */

export type Variables = Readonly<Record<string, string | undefined>>

export type VariableReader = ReturnType<typeof createVariableReader>

interface Mistake {
  readonly name: string
  readonly problem: string
  /** The variable is best removed, because it is unknown, or because its default is safer than a wrong value. */
  readonly isRemovable: boolean
}

export class ConfigError extends Error {
  readonly mistakes: readonly Mistake[]
  constructor(mistakes: readonly Mistake[]) {
    super(['bad configuration:', ...mistakes.map(({ name, problem }) => `${name}: ${problem}`)].join('\n  '))
    this.mistakes = mistakes
  }
}

/** Reads environment variables and collects every mistake. An empty variable counts as unset. */
export function createVariableReader(env: Variables) {
  const mistakes: Mistake[] = []
  const unread = new Set(Object.keys(env))
  const reject = (name: string, problem: string, { isRemovable = false } = {}): void =>
    void mistakes.push({ name, problem, isRemovable })
  const text = (name: string): string | undefined => {
    unread.delete(name)
    return env[name] || undefined
  }
  const oneOf = <T extends string>(name: string, fallback: T, choices: readonly T[]): T => {
    const chosen = choices.find((choice) => choice === (text(name) ?? fallback))
    if (chosen === undefined) reject(name, `must be one of ${choices.join(', ')}`, { isRemovable: true })
    return chosen ?? fallback
  }
  const whole = (name: string, fallback: number, min: number, max: number): number => {
    const value = text(name) ?? String(fallback)
    if (/^\d+$/.test(value) && Number(value) >= min && Number(value) <= max) return Number(value)
    reject(name, `must be a whole number from ${min} to ${max}`, { isRemovable: true })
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
    matching(name: string, fallback: string, isValid: (value: string) => boolean, what: string): string {
      const value = text(name) ?? fallback
      if (!isValid(value)) reject(name, `must be ${what}, such as ${fallback}`)
      return value
    },
    /** The variables that no getter has asked for. */
    unread: (): readonly string[] => [...unread],
    throwIfRejected(): void {
      if (mistakes.length > 0) throw new ConfigError(mistakes)
    },
  }
}
