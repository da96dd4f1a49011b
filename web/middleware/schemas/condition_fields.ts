/** Finds the properties that only an `if` of a JSON Schema names, and that a response therefore loses. */
import {
  describesProperties,
  type Keywords,
  resolveLocalReference,
  unionsOf,
} from "../../../_internal/declared_properties.ts";
import { isRecord } from "../../../_internal/records.ts";

/** Lists some schemas with all that may apply to the same value, apart from their conditions. */
function applying(root: Keywords, schemas: readonly unknown[]): Keywords[] {
  const found = new Set(schemas.filter(isRecord));
  for (const keywords of found) {
    const { $ref, allOf = [], then, else: otherwise, dependentSchemas = {} } = keywords;
    const target = typeof $ref === "string" ? resolveLocalReference(root, $ref) : undefined;
    const dependent = Object.values(dependentSchemas as Keywords);
    const inner = [target, allOf, unionsOf(keywords), then, otherwise, dependent].flat(2);
    for (const schema of inner) if (isRecord(schema)) found.add(schema);
  }
  return [...found];
}

function propertiesOf(level: readonly Keywords[]): [string, unknown][] {
  return level.flatMap(({ properties = {} }) => Object.entries(properties as Keywords));
}

/** Whether the schemas of an object let a response have a property. */
function declares(level: readonly Keywords[], name: string): boolean {
  if (!level.some(describesProperties)) return true;

  return level.some((keywords) =>
    Object.hasOwn(keywords.properties ?? {}, name) ||
    Object.keys(keywords.patternProperties ?? {}).some((key) => new RegExp(key, "u").test(name)) ||
    Boolean(keywords.additionalProperties ?? keywords.unevaluatedProperties)
  );
}

/** Returns their paths, such as `address.country`. */
export function conditionFieldsOf(root: Keywords): string[] {
  const fields = new Set<string>();
  const visited = new Set<unknown>();
  const places: [schema: unknown, path: string[]][] = [[root, []]];
  for (const [schema, path] of places) {
    if (visited.has(schema)) continue;
    visited.add(schema);

    const level = applying(root, [schema]);
    const conditions = applying(root, level.map((keywords) => keywords.if));
    // A condition that marks a property is followed in full.
    if (!JSON.stringify(conditions).includes('"writeOnly":true')) {
      for (const [name] of propertiesOf(conditions)) {
        if (!declares(level, name)) fields.add([...path, name].join("."));
      }
    }

    for (const [name, member] of propertiesOf(level)) places.push([member, [...path, name]]);
    for (const { items, prefixItems, additionalProperties, patternProperties = {} } of level) {
      const patterned = Object.values(patternProperties as Keywords);
      const unnamed = [items, prefixItems, additionalProperties, patterned].flat().filter(isRecord);
      for (const inner of unnamed) places.push([inner, [...path, "*"]]);
    }
  }
  return [...fields];
}
