/** Refuses response schemas with which a strict route could send something else than was meant. */
import type { StandardSchema } from "../../_internal/standard_schema.ts";
import { jsonSchemaOf } from "../_json_schema_of.ts";
import { conditionFieldsOf } from "./schemas/condition_fields.ts";
import { SchemaTree } from "./schemas/schema_tree.ts";
import { shapelessFieldsOf, transformFieldsOf } from "./schemas/transform_fields.ts";
import { ADVICE, type TransformMode } from "./schemas/transforms.ts";

type Schemas = Readonly<Record<string, StandardSchema | null | undefined>>;

function describe(fields: readonly string[]): string {
  return fields.map((field) => field === "" ? "the whole value" : `"${field}"`).join(", ");
}

/** A lazy part of `zod/mini` remembers its first result, also one from before its target was defined. */
function mayBeReadEarly(schema: StandardSchema): boolean {
  return !("_zod" in schema) || schema["~standard"].jsonSchema !== undefined;
}

/** Throws if a lazy schema refers to one that is not defined yet. */
function problemOf(schema: StandardSchema, mode: TransformMode): string | undefined {
  if ("~judge" in schema) {
    const lost = conditionFieldsOf(jsonSchemaOf(schema, "output")!);
    if (lost.length === 0) return undefined;
    return `names ${describe(lost)} only in an "if". Declare it in "properties", with writeOnly ` +
      "if it must not be sent";
  }

  const tree = SchemaTree.ofResponse(schema);
  if (tree === undefined || mode === "run") return undefined;
  if (mode === "skip") {
    const shapeless = shapelessFieldsOf(tree, schema);
    if (shapeless.length === 0) return undefined;
    return `transforms ${describe(shapeless)} into no declared shape; add one with to()`;
  }

  const transformed = transformFieldsOf(tree, schema);
  return transformed.length > 0 ? `transforms ${describe(transformed)}; ${ADVICE}` : undefined;
}

/**
 * Checks the schemas of a strict route. Returns `false` if one cannot be read at the route's
 * definition, so that a request has to check it.
 *
 * @throws {TypeError} If a schema leaves open what to send.
 */
export function checkResponseSchemas(
  schemas: Schemas,
  mode: TransformMode,
  moment: "definition" | "request",
): boolean {
  let isComplete = true;
  for (const [status, schema] of Object.entries(schemas)) {
    if (!schema) continue;

    let problem: string | undefined;
    try {
      if (moment === "request" || mayBeReadEarly(schema)) problem = problemOf(schema, mode);
      else isComplete = false;
    } catch (error) {
      if (moment === "request") throw error;
      isComplete = false;
    }
    if (problem !== undefined) {
      throw new TypeError(`Cannot use validate(): the schema of the ${status} response ${problem}`);
    }
  }
  return isComplete;
}
