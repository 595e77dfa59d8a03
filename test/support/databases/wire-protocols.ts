/** As much of the PostgreSQL and MySQL protocols as a proxy needs to tell requests and answers apart. Neither may use TLS. */
import type { Endpoint } from '../../../controllers/databases/endpoint.ts'

export interface ClientMessage {
  readonly bytes: Buffer
  readonly isLogin: boolean
  /** The SQL that the message runs, followed by its parameters. */
  readonly sql?: string
  /** Whether the server sends a complete answer for this message. */
  readonly expectsAnswer: boolean
}

/** Reads one connection. Both functions keep an incomplete message until its remaining bytes arrive. */
export interface ProtocolReader {
  readonly readRequests: (data: Buffer) => readonly ClientMessage[]
  /** Returns how many answers the data completes. It must not get the data of the login. */
  readonly countAnswers: (data: Buffer) => number
}

/** Returns a function that splits a stream into messages. `lengthOf` gets at least `headerBytes` of a message. */
function splitter(headerBytes: number, lengthOf: (header: Buffer) => number) {
  let rest: Buffer = Buffer.alloc(0)
  return (data: Buffer): Buffer[] => {
    const messages: Buffer[] = []
    rest = Buffer.concat([rest, data])
    while (rest.length >= headerBytes && rest.length >= lengthOf(rest)) {
      const length = lengthOf(rest)
      messages.push(rest.subarray(0, length))
      rest = rest.subarray(length)
    }
    return messages
  }
}

const printable = (text: string): string => text.replace(/[^!-~]+/g, ' ').trim()

/** Only the startup message has no type, and begins with the highest byte of its length. */
const isStartup = (message: Buffer): boolean => message[0] === 0
const splitPostgresql = () =>
  splitter(5, (header) => (isStartup(header) ? header.readInt32BE(0) : 1 + header.readInt32BE(1)))
const typeOf = (message: Buffer): string => message.toString('latin1', 0, 1)

/** The parameters of a Bind message, which begin at `offset` with their formats. */
function readParameters(message: Buffer, offset: number): string[] {
  let at = offset + 2 + 2 * message.readInt16BE(offset) + 2
  return Array.from({ length: message.readInt16BE(at - 2) }, () => {
    const start = at + 4
    at = start + Math.max(message.readInt32BE(at), 0)
    return message.toString('latin1', start, at)
  })
}

function readPostgresql(): ProtocolReader {
  const [requests, answers] = [splitPostgresql(), splitPostgresql()]
  const prepared = new Map<string, string>()

  function describe(bytes: Buffer): ClientMessage {
    const type = typeOf(bytes)
    const [first = '', second = ''] = bytes.toString('latin1', 5).split('\0', 2)
    const isLogin = isStartup(bytes) || type === 'p'
    const message = { bytes, isLogin, expectsAnswer: type === 'Q' || type === 'S' }
    if (type === 'P') prepared.set(first, second)
    if (type === 'Q') return { ...message, sql: printable(first) }
    if (type !== 'B') return message
    const parameters = readParameters(bytes, 5 + first.length + second.length + 2)
    return { ...message, sql: printable([prepared.get(second), ...parameters].join(' ')) }
  }
  return {
    readRequests: (data) => requests(data).map(describe),
    countAnswers: (data) => answers(data).filter((message) => typeOf(message) === 'Z').length,
  }
}

const splitMysql = () => splitter(4, (header) => 4 + header.readUIntLE(0, 3))
const COM_QUIT = 0x01
const PACKET = { ok: 0x00, eof: 0xfe, error: 0xff }
const MORE_RESULTS = 0x08
/** The size of a length-encoded integer, by its first byte. Any other first byte is the whole integer. */
const INTEGER_BYTES: Readonly<Record<number, number>> = { 252: 3, 253: 4, 254: 9 }

function readMysql(): ProtocolReader {
  const [requests, answers] = [splitMysql(), splitMysql()]
  /** A result set has one EOF packet after its columns, and one after its rows. */
  let awaitedEofs = 0

  function describe(bytes: Buffer): ClientMessage {
    // Only a command has the sequence number 0.
    const isLogin = bytes[3] !== 0
    if (isLogin || bytes[4] === COM_QUIT) return { bytes, isLogin, expectsAnswer: false }
    return { bytes, isLogin, sql: printable(bytes.toString('latin1', 5)), expectsAnswer: true }
  }

  function endsAnswer(packet: Buffer): boolean {
    const payload = packet.subarray(4)
    const isLast = (statusAt: number) => (payload.readUInt16LE(statusAt) & MORE_RESULTS) === 0
    const skipInteger = (at: number) => at + (INTEGER_BYTES[payload.readUInt8(at)] ?? 1)
    if (payload[0] === PACKET.error) {
      awaitedEofs = 0
      return true
    }
    if (payload[0] === PACKET.eof && payload.length < 9) {
      awaitedEofs = Math.max(awaitedEofs - 1, 0)
      return awaitedEofs === 0 && isLast(3)
    }
    if (awaitedEofs > 0) return false
    if (payload[0] === PACKET.ok) return isLast(skipInteger(skipInteger(1)))
    awaitedEofs = 2
    return false
  }
  return {
    readRequests: (data) => requests(data).map(describe),
    countAnswers: (data) => answers(data).filter(endsAnswer).length,
  }
}

export const createProtocolReader = (engine: Endpoint['engine']): ProtocolReader =>
  engine === 'postgresql' ? readPostgresql() : readMysql()
