/** Checks a presented token or key against the expected ones, without revealing them through timing. */
import { timingSafeEqual } from 'hono/utils/buffer'

/** Whether the text equals one of the secrets. Compares it with each of them in constant time. */
export async function isOneOf(secrets: readonly string[], text: string): Promise<boolean> {
  return (await Promise.all(secrets.map((secret) => timingSafeEqual(secret, text)))).includes(true)
}
