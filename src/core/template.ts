/** The placeholders of `kubectl mint --template`. A Login has more: see `logins/secret/placeholders.ts`. */
export const PLACEHOLDER = /\{(username|password)\}/g

/** Fills in the placeholders. The values are percent-encoded, so that they cannot change the structure of a URI. */
export const fillTemplate = (
  template: string,
  values: { readonly username: string; readonly password?: string },
): string =>
  template.replace(PLACEHOLDER, (_, name: 'username' | 'password') => percentEncode(values[name] ?? ''))

/** Encodes all but the unreserved characters (RFC 3986, section 2.3), which is safe in every part of a URI. */
export const percentEncode = (text: string): string =>
  encodeURIComponent(text.toWellFormed()).replace(
    /[!'()*]/g,
    (mark) => `%${mark.charCodeAt(0).toString(16).toUpperCase()}`,
  )
