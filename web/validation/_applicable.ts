/** Finds the parts of a JSON Schema that may apply to a value, without judging the value. */
import {
  type Keywords,
  type SchemaReader,
  type Subschema,
  unionsOf,
} from "../../_internal/declared_properties.ts";
import { isRecord } from "../../_internal/records.ts";

/**
 * Lists some schemas with all that they refer to or combine, apart from their conditions. `choose`
 * may rule out alternatives of a union.
 */
export function listApplicable(
  reader: SchemaReader,
  schemas: readonly unknown[],
  choose: (union: Subschema[]) => Subschema[] = (union) => union,
): Keywords[] {
  const found = new Set(schemas.filter(isRecord));
  const applicable: Keywords[] = [];
  for (const schema of found) {
    const keywords = reader.keywordsOf(schema);
    applicable.push(keywords);

    const { $ref, allOf, then, else: otherwise, dependentSchemas = {} } = keywords;
    const target = typeof $ref === "string" ? reader.targetOf(keywords) : undefined;
    const alternatives = unionsOf(keywords).flatMap(choose);
    const dependent = Object.values(dependentSchemas as Keywords);
    for (const inner of [target, allOf, alternatives, then, otherwise, dependent].flat()) {
      if (isRecord(inner)) found.add(inner);
    }
  }
  return applicable;
}

/** Lists the schemas that those of an object have for one of its members. */
export function listMemberSchemas(
  reader: SchemaReader,
  applicable: readonly Keywords[],
  name: string,
): unknown[] {
  return applicable.flatMap(({ properties = {}, patternProperties = {}, additionalProperties }) => {
    const schemas = Object.entries(patternProperties as Keywords)
      .filter(([source]) => reader.patternOf(source).test(name))
      .map(([, schema]) => schema);
    if (Object.hasOwn(properties as Keywords, name)) schemas.push((properties as Keywords)[name]);
    return schemas.length > 0 ? schemas : [additionalProperties];
  });
}
