/** Fills in the psql variables of `handover.sql`, so that the copy in an import folder is complete. */

import { roleNameOf } from '../../../controllers/databases/level-role-names.ts'
import { writeDatabaseMarker } from '../../../controllers/databases/ownership-marker.ts'
import { SERVICE_ROLES } from '../../../controllers/databases/postgresql/supabase.ts'
import { HANDOVER_TEMPLATE } from './handover-template.ts'
import { quoteText } from './quote.ts'

interface Names {
  /** The application's databases. The AccountSet's roles are named after the first one. */
  readonly databases: readonly [string, ...string[]]
  /** The admin user whose objects move. */
  readonly oldOwner: string
  /** The admin user that the operator connects as. */
  readonly operatorUser: string
  /** The ordinary roles that own objects here too. */
  readonly otherOwners: readonly string[]
}

export function writeHandover({ databases, oldOwner, operatorUser, otherOwners }: Names): string {
  const [database] = databases
  const variables = new Map([
    [":'old_owner'", quoteText(oldOwner)],
    [":'new_owner'", quoteText(roleNameOf(database, 'owner'))],
    [":'read_role'", quoteText(roleNameOf(database, 'read'))],
    [":'write_role'", quoteText(roleNameOf(database, 'write'))],
    [":'marker_role'", quoteText(roleNameOf(database, 'markerRole'))],
    [":'operator_user'", quoteText(operatorUser)],
    [":'database'", quoteText(database)],
    [":'ownership_marker'", quoteText(writeDatabaseMarker({ database, is: 'owner' }))],
    [':databases', databases.map(quoteText).join(', ')],
    [':service_roles', SERVICE_ROLES.map(quoteText).join(', ')],
    [':other_owners', otherOwners.map(quoteText).join(', ')],
  ])
  // One pass over the template, because a name may itself look like a variable.
  const anyVariable = new RegExp([...variables.keys()].join('|'), 'g')
  return HANDOVER_TEMPLATE.replace(anyVariable, (variable) => variables.get(variable) ?? variable)
}
