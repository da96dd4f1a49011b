/** Removes from a library's output the values that its JSON Schema marks `writeOnly`. */
import {
  type Keywords,
  schemaOfItem,
  type SchemaReader,
  type Subschema,
  WITHHELD,
} from "../../_internal/declared_properties.ts";
import { isRecord, setMember } from "../../_internal/records.ts";
import { listApplicable, listMemberSchemas } from "./_applicable.ts";

/**
 * Returns a JSON value without its marked parts, or {@linkcode WITHHELD} if all of it is marked. A
 * transform may have changed the value's types, so the mark of every alternative counts unless a
 * discriminator rules the alternative out.
 */
export function withhold(
  reader: SchemaReader,
  value: unknown,
  schemas: readonly unknown[] = [reader.root],
): unknown {
  const applicable = listApplicable(reader, schemas, (union) => {
    const possible = union.filter((branch) => !hasOtherTag(reader, branch, value));
    return possible.length > 0 ? possible : union;
  });
  if (applicable.length === 0) return value;
  if (applicable.some(({ writeOnly }) => writeOnly === true)) return WITHHELD;

  if (Array.isArray(value)) return withholdItems(reader, value, applicable);
  if (!isRecord(value)) return value;

  const kept: Keywords = {};
  for (const [name, member] of Object.entries(value)) {
    const part = withhold(reader, member, listMemberSchemas(reader, applicable, name));
    if (part !== WITHHELD) setMember(kept, name, part);
  }
  return kept;
}

function withholdItems(reader: SchemaReader, items: unknown[], applicable: Keywords[]): unknown[] {
  return items.flatMap((item, at) => {
    const part = withhold(reader, item, applicable.map((each) => schemaOfItem(each, at)));
    if (part !== WITHHELD) return [part];

    // The other items of a tuple keep their positions.
    const isInTuple = applicable.some(({ prefixItems = [] }) => at in (prefixItems as unknown[]));
    return isInTuple ? [null] : [];
  });
}

function hasOtherTag(reader: SchemaReader, branch: Subschema, value: unknown): boolean {
  if (!isRecord(value)) return false;

  return listApplicable(reader, [branch], () => []).some(({ properties = {} }) =>
    Object.entries(properties as Record<string, Keywords>).some(([name, member]) => {
      const tags = member.const === undefined ? member.enum : [member.const];
      return Array.isArray(tags) && Object.hasOwn(value, name) && !tags.includes(value[name]);
    })
  );
}
