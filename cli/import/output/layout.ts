/** Formats text for a terminal. */
import { oneLine } from '../wording.ts'

const WIDTH = 110

/** Breaks a paragraph at spaces. All lines start below the end of `first`. */
export function wrap(first: string, text: string): readonly string[] {
  const lines: string[] = []
  for (const word of oneLine(text).split(' ')) {
    const last = lines.at(-1)
    if (last !== undefined && first.length + last.length + word.length < WIDTH)
      lines[lines.length - 1] = `${last} ${word}`
    else lines.push(word)
  }
  return lines.map((line, index) => `${index === 0 ? first : ' '.repeat(first.length)}${line}`)
}

export const section = (title: string, lines: readonly string[]): readonly string[] =>
  lines.length > 0 ? ['', oneLine(title), ...lines] : []

export const bullets = (sentences: readonly string[]): readonly string[] =>
  sentences.flatMap((each) => wrap('  - ', each))
