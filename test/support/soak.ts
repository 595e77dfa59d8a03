/** With `SOAK=1`, the tests repeat things more often, as they do before a release. */
export const IS_SOAK = process.env.SOAK === '1'

/** How much to repeat, or how long to wait: `soak` with `SOAK=1`, and otherwise `usual`. */
export const sized = <T>(sizes: { readonly usual: T; readonly soak: T }): T =>
  IS_SOAK ? sizes.soak : sizes.usual

/** A test's time limit in milliseconds. `SOAK=1` gets five times as long, so that it passes on a busy machine too. */
export const timeFor = (usualMs: number): number => sized({ usual: usualMs, soak: 5 * usualMs })
