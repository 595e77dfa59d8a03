/** The warnings of the mint service that programs act on. They recognize one by its reason, never by its wording. */

export const NOTICE_REASONS = [
  'OwnPasswordOnly',
  'NoPasswordInTeam',
  'SlotsInUse',
  'LoginLockout',
  'NotApplied',
  'SessionsKept',
  'UnlistedReplicas',
] as const

export type NoticeReason = (typeof NOTICE_REASONS)[number]

export interface Notice {
  readonly reason: NoticeReason
  readonly message: string
}

/** A warning for the response to a mint or revoke request. One that is only for people needs no reason. */
export type Warning = string | Notice

export const isNotice = (warning: Warning): warning is Notice => typeof warning !== 'string'

export const messageOf = (warning: Warning): string => (isNotice(warning) ? warning.message : warning)
