/** A warning as a client reads it from a header, which has only printable ASCII. */
export const toHeaderText = (warning: string): string => warning.replace(/[^\x20-\x7e]/g, '?')

/** Formats a warning as the value of a `Warning` header (RFC 7234, section 5.5), as Kubernetes uses it (KEP-1693). */
export const toWarningHeader = (warning: string): string =>
  `299 - "${toHeaderText(warning).replace(/["\\]/g, '\\$&')}"`
