/** Rewrites references: those of a schema that becomes a part of another, and dynamic ones. */
import type { Keywords } from "../../_internal/declared_properties.ts";
import { isPlainObject } from "../../_internal/records.ts";
import { pointerOf } from "./_pointer_text.ts";
import { JsonSchemaError, type SchemaDocuments } from "./_schema_documents.ts";
import { mapSubschemas, type Schema, subschemasOf } from "./_schema_keywords.ts";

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

/**
 * Returns a copy of the root with a `$ref` for each `$dynamicRef` that has the same target on every
 * path, or `undefined` if none has (JSON Schema 2020-12, core, section 8.2.3.2).
 */
export function bindDynamicReferences(documents: SchemaDocuments): Keywords | undefined {
  const schemas = listSchemas(documents.root);
  const references = new Map<Schema, string>();
  for (const schema of schemas) {
    const reference = findPlainReference(schema, schemas, documents);
    if (reference !== undefined) references.set(schema, reference);
  }
  if (references.size === 0) return undefined;

  const bind = (schema: Schema): Schema => {
    if (typeof schema !== "object") return schema;
    const copy = mapSubschemas(schema, bind);
    if (!references.has(schema)) return copy;
    const { $dynamicRef: _, ...others } = copy;
    return { ...others, $ref: references.get(schema) };
  };
  return bind(documents.root) as Keywords;
}

function listSchemas(schema: Schema): Keywords[] {
  if (typeof schema !== "object") return [];
  const inner = Object.entries(schema).flatMap(([keyword, value]) => subschemasOf(keyword, value));
  return [schema, ...inner.flatMap((part) => listSchemas(part.schema))];
}

function findPlainReference(
  schema: Keywords,
  schemas: readonly Keywords[],
  documents: SchemaDocuments,
): string | undefined {
  const { $ref, $dynamicRef } = schema;
  if (typeof $dynamicRef !== "string" || $ref !== undefined) return undefined;

  const target = documents.resolve($dynamicRef, documents.resourceOf(schema));
  if (!target.resource.dynamicAnchors.has(target.anchor)) return undefined;
  const anchored = schemas.filter(({ $dynamicAnchor }) => $dynamicAnchor === target.anchor);
  if (anchored.length === 1 && anchored[0] === target.schema) return $dynamicRef;

  // The outermost anchor wins, and every path begins at the root.
  const outermost = documents.resourceOf(documents.root);
  const rivals = anchored.filter((part) => documents.resourceOf(part) === outermost);
  return rivals.length === 1 && rivals[0] === documents.root ? outermost.uri : undefined;
}
