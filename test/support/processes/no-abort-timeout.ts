/**
 * For `node --import`: the signals of `AbortSignal.timeout` never fire. Shell completion gives up after a fixed three
 * seconds, which is not always enough on a busy machine.
 */
AbortSignal.timeout = () => new AbortController().signal
