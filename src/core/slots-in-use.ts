/** The warning that revoking a member's ordinary password spares their slots. `whose` is, for example, "your". */
export const describeSlotsInUse = (whose: string, count: number, person = 'USER'): string =>
  `${whose} parallel passwords in this team were not revoked (${count} in use): each lasts until its job revokes it by its id (--id, or spec.preconditions.id), or until it expires. An administrator can revoke them with "kubectl revoke --person ${person}"`
