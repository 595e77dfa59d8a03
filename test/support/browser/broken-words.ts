import type { Locator } from 'playwright-core'

/** Returns the matches of `word` in the elements' text that the browser has split across lines. */
export const findBrokenWords = (elements: Locator, word: RegExp): Promise<readonly string[]> =>
  elements.evaluateAll((roots, pattern) => {
    function findBroken(node: (typeof roots)[number]): string[] {
      if (node.nodeName !== '#text') return [...node.childNodes].flatMap(findBroken)
      const matches = [...String(node.data).matchAll(pattern)].filter(({ 0: text, index }) => {
        const range = node.ownerDocument.createRange()
        range.setStart(node, index)
        range.setEnd(node, index + text.length)
        return new Set([...range.getClientRects()].map(({ top }) => top)).size > 1
      })
      return matches.map(([text]) => text)
    }
    return roots.flatMap(findBroken)
  }, word)
