/** @internal */
// deno-lint-ignore no-explicit-any -- the specification defines the members
export type Json = Record<string, any>;

/** A schema that admits what any of the given ones does. */
export function anyOf(schemas: readonly Json[]): Json {
  const distinct = new Map(schemas.map((schema) => [JSON.stringify(schema), schema]));
  return distinct.size === 1 ? schemas[0]! : { anyOf: [...distinct.values()] };
}

/** A name of the characters that OpenAPI allows in the name of a component. */
export function componentName(text: string, otherwise: string): string {
  const name = text.replaceAll("ß", "ss").normalize("NFKD").replace(/\p{M}/gu, "")
    .replace(/[^\w.-]/g, "_");
  return /[a-z\d]/i.test(name) && name !== "__proto__" ? name : otherwise;
}
