/**
 * Whether the text can follow "Bearer " in a header. Check first: HTTP clients quote an invalid header value in their
 * errors.
 */
export const isBearerToken = (text: string): boolean => /^[\x21-\x7e]+$/.test(text)
