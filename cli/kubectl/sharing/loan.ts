/** Passes a password from one command to another. The borrower sends a request, and the lender responds if it matches. */
import { connect, type Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import { filledAt, own, parseJson } from '../../../src/core/json.ts'
import { timeLimit } from '../../../src/core/time-limit.ts'

export interface LoanRequest {
  readonly passwordId: string
  /** The value of `--as`. Someone who impersonates a member does not get the password that the member has minted. */
  readonly as: string | undefined
  /** With `--as` and `--server`, a digest of the identity in the token. Two impersonators never share a password. */
  readonly impersonator?: string | undefined
}

export interface Loan {
  readonly password: string
  /** Whether the password was minted with `--keep`, in which case no borrower revokes it. */
  readonly keep: boolean
}

/** How long to wait for a lender. A command that Ctrl-Z has stopped accepts connections, but never responds. */
const LENDER_TIMEOUT_MS = 3000

const encode = ({ passwordId, as, impersonator }: LoanRequest): string =>
  JSON.stringify({ passwordId, as, impersonator })

/** Returns the connection handler of a lender. */
export const lend = (expected: LoanRequest, loan: Loan) => (socket: Socket) => {
  let request = ''
  socket.setEncoding('utf8').on('data', (chunk) => {
    request += chunk
  })
  socket.on('end', () => socket.end(request === encode(expected) ? JSON.stringify(loan) : ''))
}

/** Asks all lenders at once. Undefined if none provides the password in time. */
export function requestLoan(lenders: readonly string[], request: LoanRequest): Promise<Loan | undefined> {
  const { signal, abort } = timeLimit(LENDER_TIMEOUT_MS)
  const sockets = lenders.map((path) => connect(path).end(encode(request)))
  signal.addEventListener('abort', () => {
    for (const socket of sockets) socket.destroy()
  })
  return Promise.any(sockets.map(readLoan))
    .catch(() => undefined)
    .finally(abort)
}

async function readLoan(socket: Socket): Promise<Loan> {
  const response = parseJson(await text(socket))
  const password = filledAt(response, 'password')
  if (!password) throw new Error('the command does not have this password')
  return { password, keep: own(response, 'keep') === true }
}
