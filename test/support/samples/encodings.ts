const asOnWindows = (text: string) => `\ufeff${text.replaceAll('\n', '\r\n')}`

/** How Notepad and Windows PowerShell save or print text. Each has a byte order mark and CRLF. */
export const WINDOWS_ENCODINGS: readonly [string, (text: string) => Buffer][] = [
  ['UTF-8', (text) => Buffer.from(asOnWindows(text))],
  ['UTF-16LE', (text) => Buffer.from(asOnWindows(text), 'utf16le')],
  ['UTF-16BE', (text) => Buffer.from(asOnWindows(text), 'utf16le').swap16()],
]
