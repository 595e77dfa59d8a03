/** The operator's warning about an entry whose two users differ. `doctor` recognizes it by this text, which follows their names. */
export const UNEQUAL_USERS = 'are unequal, so a rotation can break the application'
