/** Helpers for the messages about a manifest. */
import type { Sentence } from '../../../src/engines/engine.ts'

/** Drops the falsy entries and the repeated ones. */
export const distinct = (sentences: readonly Sentence[]): readonly string[] => [
  ...new Set(sentences.flatMap((sentence) => sentence || [])),
]

export const quote = (text: string): string => JSON.stringify(text)
