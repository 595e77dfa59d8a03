/** The operator's warning about an entry whose two users differ. `doctor` recognizes it by this text, which follows their names. */
export const UNEQUAL_USERS = 'are unequal, so the application can fail, now or after a rotation'
