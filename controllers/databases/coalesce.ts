import { nextTick } from 'node:process'

/** Resolves once the promises that are ready have run their callbacks, and before any I/O. */
const afterMicrotasks = () => new Promise((resolve) => nextTick(resolve))

/**
 * Merges the calls that arrive together, or while `work` is busy, into its next run. A run always begins after its calls,
 * so none of them gets an older answer than it would alone.
 */
export function coalesce<Input, Output>(
  work: (inputs: readonly Input[]) => Promise<Output>,
): (input: Input) => Promise<Output> {
  let next: { readonly inputs: Input[]; readonly output: Promise<Output> } | undefined
  let previous: Promise<unknown> = Promise.resolve()
  return (input) => {
    if (next === undefined) {
      const inputs: Input[] = []
      const output = previous.then(afterMicrotasks).then(() => {
        next = undefined
        return work(inputs)
      })
      previous = output.catch(() => undefined)
      next = { inputs, output }
    }
    next.inputs.push(input)
    return next.output
  }
}
