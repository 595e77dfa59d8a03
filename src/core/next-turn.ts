/** Resolves in the next turn of the event loop, after pending requests and responses have been sent. */
export const nextTurn = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 0))
