/** Finds the fields of a query or a form that a schema takes only as lists. */
import type { StandardSchema } from "../../../_internal/standard_schema.ts";
import type { Parts } from "./_parts.ts";
import { SchemaTree } from "./schema_tree.ts";

/** Returns their names. A schema with a fallback would not complain of a single value. */
export function listFieldsOf(schema: StandardSchema): string[] {
  const tree = SchemaTree.of(schema);
  if (tree === undefined) return [];

  const inputsOf = (outer: StandardSchema): Parts[] => {
    const parts = tree.partsOf(outer);
    if (parts.kind === "all" || parts.kind === "fallback") return parts.inner.flatMap(inputsOf);
    return parts.kind === "transform" && parts.input ? inputsOf(parts.input) : [parts];
  };
  return inputsOf(schema)
    .flatMap((parts) => parts.kind === "object" ? Object.entries(parts.members) : [])
    .filter(([, member]) => inputsOf(member).every(({ kind }) => kind === "array"))
    .map(([name]) => name);
}
