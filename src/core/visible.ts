/**
 * Makes untrusted text safe to print on one line. Control and bidirectional characters could hide or overwrite the
 * text around them.
 */
export const visible = (text: string): string =>
  text.replace(/[\r\n\t]+/g, ' ').replace(/[\p{Cc}\u202a-\u202e\u2066-\u2069]/gu, '\ufffd')
