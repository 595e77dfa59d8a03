/** `SOAK=1` runs the tests at their full sizes, as a release does. Without it, they repeat less. */
export const IS_SOAK = process.env.SOAK === '1'

/** How much to repeat, or how long to wait: `usual` in every run, `full` with `SOAK=1`. */
export const sized = <T>(sizes: { readonly usual: T; readonly full: T }): T =>
  IS_SOAK ? sizes.full : sizes.usual

/** A test's time limit in milliseconds. The full sizes get five times as long, so that they pass on a busy machine too. */
export const timeFor = (usualMs: number): number => sized({ usual: usualMs, full: 5 * usualMs })
