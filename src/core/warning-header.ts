/** RFC 7234, section 5.5, as Kubernetes uses it (KEP-1693): printable ASCII, quoted. */
export const toWarningHeader = (warning: string): string =>
  `299 - "${warning.replace(/[^\x20-\x7e]/g, '?').replace(/["\\]/g, '\\$&')}"`
