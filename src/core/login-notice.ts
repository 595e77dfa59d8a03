import { UNTIL_ROTATION } from './recognized-phrases.ts'

export const isLoginNotice = (warning: string): boolean => warning.includes(UNTIL_ROTATION)
