/**
 * The sentence that ends the condition `Applied` of a password that has outlived its entry or its AccountSet. Only its
 * Secret still records the access level, and `mintonce access` reads no Secret.
 */
const START = '. Its user was last granted: '

export const withKeptAccess = (message: string, access: string): string => `${message}${START}${access}`

export const findKeptAccess = (message: string): string | undefined => message.split(START)[1]
