/** The delay after the first failure and the maximum delay, in milliseconds. */
interface BackOff {
  readonly first: number
  readonly longest: number
}

/** The delay after this many consecutive failures. It doubles with each failure. */
export const backOff = ({ first, longest }: BackOff, failures: number): number =>
  Math.min(first * 2 ** (failures - 1), longest)
