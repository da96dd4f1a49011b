/** Reads the text of a query, a form or headers as the types that a JSON Schema declares. */
import { type Keywords, resolveLocalReference } from "../../_internal/declared_properties.ts";

/** Some schemas, with all that they refer to or combine. */
function applicable(root: Keywords, given: readonly unknown[]): Keywords[] {
  const found = new Set(given as Keywords[]);
  for (const schema of found) {
    const { $ref, allOf = [], anyOf = [], oneOf = [] } = schema ?? {};
    const target = typeof $ref === "string" ? resolveLocalReference(root, $ref) : undefined;
    for (const inner of [target, allOf, anyOf, oneOf].flat()) found.add(inner as Keywords);
  }
  return [...found].filter((schema) => typeof schema === "object");
}

function convert(
  root: Keywords,
  given: readonly unknown[],
  value: unknown,
  isItem = false,
): unknown {
  const schemas = applicable(root, given);
  const types = schemas.flatMap(({ type }) => type ?? []);

  // One text stays as it is where an alternative takes it.
  const takesText = typeof value === "string" && schemas.some(({ type }) => type === "string");
  if (types.includes("array") && !takesText && !isItem) {
    const items = schemas.map((schema) => schema.items);
    return [value].flat().map((item) => convert(root, items, item, true));
  }

  const lists = schemas.flatMap(({ properties }) => properties ? [properties as Keywords] : []);
  if (lists.length > 0 && typeof value === "object") {
    return Object.fromEntries(
      Object.entries(value!).map(([name, text]) => {
        return [name, convert(root, lists.map((properties) => properties[name]), text)];
      }),
    );
  }

  if (typeof value !== "string" || types.includes("string")) return value;
  if (types.includes("boolean") && /^(?:true|false)$/.test(value)) return value === "true";
  const isNumber = types.includes("number") || types.includes("integer");
  return isNumber && /^-?\d{1,15}(?:\.\d+)?$/.test(value) ? Number(value) : value;
}

/** Reads text as the numbers, booleans and lists that a JSON Schema asks for, where it spells them. */
export function fromText(value: unknown, schema: Keywords = {}): unknown {
  return convert(schema, [schema], value);
}
