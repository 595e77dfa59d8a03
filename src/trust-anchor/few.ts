/** Lists are shortened because an Event's note is limited to 1024 bytes. */
const NAMED = 5

export const few = (items: readonly string[]): string =>
  `${items.slice(0, NAMED).join(', ')}${items.length > NAMED ? ` and ${items.length - NAMED} more` : ''}`
