import { SLOTS_NOT_REVOKED } from './recognized-phrases.ts'

export const isSlotNotice = (warning: string): boolean => warning.includes(SLOTS_NOT_REVOKED)
