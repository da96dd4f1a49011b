/** Moves a schema into another, of which it becomes a part. */
import { isPlainObject } from "../../_internal/records.ts";
import { pointerOf } from "./_pointer_text.ts";
import { JsonSchemaError } from "./_schema_documents.ts";
import { mapSubschemas, type Schema } from "./_schema_keywords.ts";

/** Returns a copy of a schema whose references keep their targets when it stands at `path`. */
export function moveSchema(schema: Schema, path: readonly string[]): Schema {
  // References below an `$id` are relative to it, wherever it stands.
  if (!isPlainObject(schema) || schema.$id !== undefined) return schema;

  const moved = mapSubschemas(schema, (inner) => moveSchema(inner, path));
  const { $ref } = schema;
  if (typeof $ref !== "string" || !$ref.startsWith("#")) return moved;
  if ($ref !== "#" && !$ref.startsWith("#/")) {
    const advice = `The anchor "${$ref}" may be in another part too: give this part an "$id"`;
    throw new JsonSchemaError("invalid", advice);
  }
  return {
    ...moved,
    $ref: `#${encodeURI(pointerOf(path)).replaceAll("#", "%23")}${$ref.slice(1)}`,
  };
}
