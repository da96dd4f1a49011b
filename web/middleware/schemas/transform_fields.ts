/** Finds the fields of a schema that have a transform. */
import type { StandardSchema } from "../../../_internal/standard_schema.ts";
import { childrenOf, type Parts } from "./_parts.ts";
import type { SchemaTree } from "./schema_tree.ts";

/** A lazy schema can make new ones without end. */
const MAX_VISITED_SCHEMAS = 5_000;

type Place = readonly [schema: StandardSchema, path: readonly string[]];

function placesBelow(parts: Parts, path: readonly string[]): Place[] {
  if (parts.kind !== "object") {
    const inner = parts.kind === "array" ? [...path, "*"] : path;
    return childrenOf(parts).map((child) => [child, inner]);
  }

  const named = Object.entries(parts.members);
  const unnamed = childrenOf({ ...parts, members: {} });
  return [
    ...named.map(([name, member]): Place => [member, [...path, name]]),
    ...unnamed.map((child): Place => [child, [...path, "*"]]),
  ];
}

/**
 * Returns their paths, such as `cards.*.number`; an empty one stands for the whole value. The fields
 * of a part that occurs twice are listed once.
 */
export function transformFieldsOf(tree: SchemaTree, root: StandardSchema): string[] {
  const fields = new Set<string>();
  const visited = new Set<StandardSchema>();
  const places: Place[] = [[root, []]];
  for (const [schema, path] of places) {
    const parts = tree.partsOf(schema);
    if (parts.kind === "transform") fields.add(path.join("."));
    else if (!visited.has(schema) && visited.size < MAX_VISITED_SCHEMAS) {
      visited.add(schema);
      places.push(...placesBelow(parts, path));
    }
  }
  return [...fields];
}
