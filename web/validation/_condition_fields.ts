/** Finds the properties that only an `if` of a JSON Schema names, and that a response therefore loses. */
import {
  describesProperties,
  type Keywords,
  type SchemaReader,
} from "../../_internal/declared_properties.ts";
import { isRecord } from "../../_internal/records.ts";
import { listApplicable } from "./_applicable.ts";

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
export function findConditionFields(reader: SchemaReader): string[] {
  const fields = new Set<string>();
  const visited = new Set<unknown>();
  const places: [schema: unknown, path: string[]][] = [[reader.root, []]];
  for (const [schema, path] of places) {
    if (visited.has(schema)) continue;
    visited.add(schema);

    const level = listApplicable(reader, [schema]);
    const conditions = listApplicable(reader, level.map((keywords) => keywords.if));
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
