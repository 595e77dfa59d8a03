/** Maps the fields of `spec.server` to the flags that set them, because users of `import` provide only flags. */
import { formatForCommand, type Message } from '../../controllers/core/message.ts'
import { shellWord } from '../../src/core/text.ts'
import type { StrategyChoice } from './plan.ts'

const kebabCase = (name: string): string => name.replace(/[A-Z]+/g, (letters) => `-${letters.toLowerCase()}`)

function toFlag(path: string): string {
  const names = path.split('.')
  const [name, key] = names.slice(names.indexOf('server') + 1)
  if (name === undefined) return path
  if (name === 'adminSecretKeys' && key) return `--admin-secret-keys ${key}=KEY`
  return key ? `--${kebabCase(name)}-${kebabCase(key)}` : `--${kebabCase(name)}`
}

export const inTermsOfFlags = (message: Message): string => formatForCommand(message, toFlag)

export const strategyFlag = (username: string, choice: StrategyChoice): string =>
  `--strategy ${shellWord(`${username}=${choice}`)}`

export const skipAdvice = (username: string): string =>
  `To leave that user and its clients alone, add ${strategyFlag(username, 'skip')}`
