/** Reads from an AccountSet what a Secret does not show: the end date of a team, and the passwords that end dates have ended. */
import { oncePerObject, read } from '../core/shape.ts'
import { normalizeTimestamp } from '../core/text.ts'
import { indexExpired } from '../k8s/crds/expired-versions.ts'
import { TEAM_STATUS } from '../k8s/crds/generated/account-set-shapes.ts'
import type { EngineVerdict, Stored } from './engine.ts'

const ACCOUNT_SET = {
  metadata: { name: String },
  spec: { teams: [{ name: String, notAfter: String }] },
  status: {
    users: [{ secretVersion: String, expiredAt: String }],
    teams: [{ expired: TEAM_STATUS.expired }],
  },
}

const readEndDates = oncePerObject((object) => {
  const { metadata, spec, status } = read(ACCOUNT_SET, object)
  const limited = spec.teams.filter(({ notAfter }) => notAfter)
  return {
    byTeam: new Map(
      limited.map(({ name, notAfter }) => [`${metadata.name}.${name}`, normalizeTimestamp(notAfter)]),
    ),
    expiredByVersion: indexExpired(status),
  }
})

/** Completes the verdict of `judge`, for which a password that an end date has ended counts as revoked. */
export function withEndDate(
  accountSet: Parameters<typeof readEndDates>[0],
  stored: Stored,
  judge: (stored: Stored) => EngineVerdict,
): EngineVerdict {
  const { byTeam, expiredByVersion } = readEndDates(accountSet)
  const notAfter = byTeam.get(stored.team ?? '')
  const expiredAt = stored.value && expiredByVersion.get(stored.resourceVersion)
  const verdict = judge(expiredAt ? { ...stored, isRevoked: true } : stored)
  if (!notAfter && !expiredAt) return verdict
  // A watch sends a Credential again only if this message changes.
  const remark = expiredAt ? `The password expired at ${expiredAt}` : `The team's end date is ${notAfter}`
  return {
    ...verdict,
    ...(verdict.status === 'True' && { message: `${verdict.message.replace(/\.$/, '')}. ${remark}` }),
    report: { ...verdict.report, ...(notAfter && { notAfter }), ...(expiredAt && { expiredAt }) },
  }
}
