/** The text of a JSON Pointer (RFC 6901). Schemas need only this, which keeps the class out of their bundles. */

/** Joins keys and indexes into a pointer. */
export function pointerOf(tokens: readonly (string | number)[]): string {
  return tokens.map((token) => "/" + String(token).replaceAll("~", "~0").replaceAll("/", "~1"))
    .join("");
}

/** Splits a valid pointer into its keys and indexes. */
export function tokensOf(pointer: string): string[] {
  return pointer.split("/").slice(1)
    .map((token) => token.replaceAll("~1", "/").replaceAll("~0", "~"));
}
