/** Reads a paginated list. */

export interface Page<T> {
  readonly metadata: { readonly continue?: string }
  readonly items: readonly T[]
}

type PageAnswer<T> = { readonly ok: true; readonly value: Page<T> } | { readonly ok: false }

/** Appends the items of each page to `items` as it arrives. Returns the last response, or the first failed one. */
export async function readPages<T, Answer extends PageAnswer<T>>(
  items: T[],
  readPage: (next: string | undefined) => Promise<Answer>,
): Promise<Answer> {
  let next: string | undefined
  for (;;) {
    const page = await readPage(next)
    if (!page.ok) return page
    items.push(...page.value.items)
    next = page.value.metadata.continue
    if (!next) return page
  }
}
