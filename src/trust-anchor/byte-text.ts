/** Stays below the limit on a call's arguments. */
const CHUNK = 4096

/** One character per byte, so that a regular expression can search binary data. */
export function byteText(bytes: Uint8Array): string {
  let text = ''
  // TextDecoder's latin1 is really windows-1252, which changes some bytes.
  for (let at = 0; at < bytes.length; at += CHUNK) {
    text += String.fromCharCode(...bytes.subarray(at, at + CHUNK))
  }
  return text
}
