/** The delay after the first failure and the maximum delay, in milliseconds. */
interface BackOff {
  readonly first: number
  readonly longest: number
}

/** How long to wait after this many failures in a row. Each failure doubles the pause. */
export const backOff = ({ first, longest }: BackOff, failures: number): number =>
  Math.min(first * 2 ** (failures - 1), longest)
