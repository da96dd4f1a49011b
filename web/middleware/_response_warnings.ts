/** Warns of response schemas with which a strict route may send something else than was meant. */
import type { StandardSchema } from "../../_internal/standard_schema.ts";
import { warnOnce } from "../../_internal/warn_once.ts";
import { jsonSchemaOf } from "../_json_schema_of.ts";
import { conditionFieldsOf } from "./schemas/condition_fields.ts";
import { SchemaTree } from "./schemas/schema_tree.ts";
import { transformFieldsOf } from "./schemas/transform_fields.ts";
import { ADVICE, type Doubt, type TransformMode } from "./schemas/transforms.ts";

type Schemas = Readonly<Record<string, StandardSchema | null | undefined>>;

const TRANSFORM_CODE = "GROUNDWORK_RESPONSE_TRANSFORM";

function describe(status: string, fields: readonly string[]): string {
  const names = fields.map((field) => field === "" ? "the whole" : `"${field}"`);
  return `${names.join(", ")} of its ${status} response`;
}

/** A lazy part of `zod/mini` remembers its first result, also one from before its target was defined. */
function mayBeReadEarly(schema: StandardSchema): boolean {
  return !("_zod" in schema) || schema["~standard"].jsonSchema !== undefined;
}

/** The warnings of one strict route. Each is given once. */
export class ResponseWarnings {
  readonly #schemas: [status: string, schema: StandardSchema][];
  readonly #mode: TransformMode;
  readonly #warnOfTransform = warnOnce(TRANSFORM_CODE);
  readonly #warnOfShape = warnOnce(TRANSFORM_CODE);
  readonly #warnOfCondition = warnOnce("GROUNDWORK_RESPONSE_CONDITION");
  #route = "";
  /** Whether all schemas have been examined. */
  isComplete = false;

  constructor(schemas: Schemas, mode: TransformMode) {
    this.#schemas = Object.entries(schemas)
      .filter((entry): entry is [string, StandardSchema] => Boolean(entry[1]));
    this.#mode = mode;
  }

  /** Examines the schemas when the route is defined, if they can be read by then. */
  onDefinition(route: string): void {
    if (this.isComplete || !this.#schemas.every(([, schema]) => mayBeReadEarly(schema))) return;
    this.isComplete = this.#examine(route);
  }

  /** Examines them at the first request, for a handler that was wrapped or whose schemas were not ready. */
  onRequest(route: string): void {
    this.#examine(route);
    this.isComplete = true;
  }

  /** Warns of what shows only in a response. */
  onDoubt(doubt: Doubt, status: string): void {
    if (doubt === "hidden_transform") return this.#transformsAt([describe(status, [""])]);
    this.#warnOfShape(
      `The strict route ${this.#route} sends the output of a transform in its ${status} response ` +
        "with all of its properties, since it has no declared shape: add one with to()",
    );
  }

  /** Returns `false` if a lazy schema refers to one that is not defined yet. */
  #examine(route: string): boolean {
    this.#route = route;
    const transforms: string[] = [];
    const conditions: string[] = [];
    try {
      for (const [status, schema] of this.#schemas) {
        const tree = this.#mode === undefined ? SchemaTree.ofResponse(schema) : undefined;
        const transformed = tree ? transformFieldsOf(tree, schema) : [];
        if (transformed.length > 0) transforms.push(describe(status, transformed));

        const lost = "~judge" in schema ? conditionFieldsOf(jsonSchemaOf(schema, "output")!) : [];
        if (lost.length > 0) conditions.push(describe(status, lost));
      }
    } catch {
      return false;
    }

    if (transforms.length > 0) this.#transformsAt(transforms);
    if (conditions.length > 0) {
      this.#warnOfCondition(
        `The strict route ${route} does not send ${conditions.join(" and ")}, which only an "if" ` +
          'names. Declare it in "properties", with writeOnly if it must not be sent',
      );
    }
    return true;
  }

  #transformsAt(places: readonly string[]): void {
    this.#warnOfTransform(
      `The strict route ${this.#route} has a transform for ${places.join(" and ")}, and may send ` +
        `a wrong or unmasked value: ${ADVICE}`,
    );
  }
}
