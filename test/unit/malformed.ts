const WRONG: readonly unknown[] = [null, 7, 'text', true, [], [null], {}, { toString: 1 }]

/** Every copy of a JSON value in which one part, at any depth, is replaced by something unexpected. */
export function malformed<T>(value: T): T[] {
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([key, part]) =>
    [...WRONG, ...malformed(part)].map((wrong) => Object.assign(structuredClone(value), { [key]: wrong })),
  )
}
