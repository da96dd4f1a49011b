/** Removes `writeOnly` values where JSON Schema does not show the mark, as before a transform. */
import { WITHHELD } from "../../../_internal/declared_properties.ts";
import type { StandardSchema } from "../../../_internal/standard_schema.ts";
import type { Parts } from "./_parts.ts";
import type { SchemaTree } from "./schema_tree.ts";

/** Returns a value without its marked parts, or {@linkcode WITHHELD} if all of it is marked. */
export type Withholder = (schemas: readonly StandardSchema[], value: unknown) => Promise<unknown>;

/** Makes the function that withholds for one library. */
export function withholderOf(tree: SchemaTree): Withholder {
  const hasMark = tree.finder((parts) => parts.isWriteOnly === true);
  const enters = ({ kind }: Parts) => kind === "transform" || kind === "fallback";

  return async function withhold(given, value): Promise<unknown> {
    if (!given.some(hasMark)) return value;

    const schemas = await tree.expand(given, value, enters);
    if (schemas.some((schema) => tree.partsOf(schema).isWriteOnly)) return WITHHELD;
    return await tree.mapParts(schemas, value, withhold);
  };
}
