/** The command that the account page and the confirmation dialog suggest for an account that belongs to a Login. */
import { shellWord, visible } from '../../core/text.ts'
import { routeToLogin } from '../route.ts'

/** Shows the command that rotates the password of a Login, which is given as `NAMESPACE/NAME`. */
export function RotateCommand({ login }: { readonly login: string }) {
  const { namespace, name = '' } = routeToLogin(login)
  return (
    <code class="command" translate="no">
      {visible(`mintonce rotate ${shellWord(name)} -n ${shellWord(namespace)}`)}
    </code>
  )
}
