/**
 * Names an object that asks for a CA to be published. `leg` is the way it asks. The legs are listed in order
 * of precedence.
 */
export type Declaration =
  | { readonly leg: 'projection'; readonly namespace: string; readonly name: string }
  /** A Secret with the publish labels. */
  | { readonly leg: 'label'; readonly namespace: string; readonly secret: string }
  /** A HelmRelease whose kind has a row in the table of names. */
  | { readonly leg: 'name'; readonly namespace: string; readonly release: string }

/** Identifies a declaration, for use as a map key. */
export function declarationKey(declaration: Declaration): string {
  const { leg, namespace } = declaration
  return `${leg}/${namespace}/${declaredName(declaration)}`
}

export function declaredName(declaration: Declaration): string {
  switch (declaration.leg) {
    case 'projection':
      return declaration.name
    case 'label':
      return declaration.secret
    case 'name':
      return declaration.release
  }
}
