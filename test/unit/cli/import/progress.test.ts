import { expect, onTestFinished, test, vi } from 'vitest'
import { startProgress } from '../../../../cli/run/progress.ts'

test('progress appears on standard error only after five seconds, and only when it has changed', () => {
  vi.useFakeTimers()
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  onTestFinished(() => void vi.useRealTimers().restoreAllMocks())
  const progress = startProgress()

  progress.report('Listing')
  vi.advanceTimersByTime(4999)
  progress.report('Reading')
  expect(write).not.toHaveBeenCalled()

  vi.advanceTimersByTime(20_000)
  progress.report('Comparing')
  progress.report('Finishing')
  progress.stop()
  vi.advanceTimersByTime(20_000)
  expect(write.mock.calls).toEqual([['Reading\n'], ['Comparing\n']])
})
