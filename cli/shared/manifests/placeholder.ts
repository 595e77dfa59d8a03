/** Values that another tool replaces before the API server sees the manifest. */

// biome-ignore format: a table
const SYNTAXES: readonly RegExp[] = [
  /\$[{(]?[A-Za-z_]/, // Flux, envsubst and kustomize: ${NAME}, ${NAME:=VALUE}, $NAME, $(NAME)
  /\{\{/,             // Helm
  /<path:/,           // the Vault plugin of Argo CD
  /^ENC\[\w+,/,       // SOPS
]

export const hasPlaceholder = (value: unknown): boolean =>
  typeof value === 'string' && SYNTAXES.some((syntax) => syntax.test(value))

/** Whether two values may be equal. A placeholder can become any value. */
export const mayEqual = (one: string, other: string): boolean =>
  one === other || hasPlaceholder(one) || hasPlaceholder(other)

/** Takes the place of a text with a placeholder, so that no check mistakes that text for the value. */
export class Unknown {
  readonly #text: string
  constructor(text: string) {
    this.#text = text
  }

  /**
   * Returns the original text. The same placeholder always gets the same value, so the text still shows a repeated
   * item.
   */
  toJSON(): string {
    return this.#text
  }
}
