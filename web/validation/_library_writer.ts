/** Writes the responses that the schema of a validation library outputs. */
import { messageOf } from "../../_internal/message_of.ts";
import {
  checkSchema,
  describePath,
  type SchemaIssue,
  type SchemaResult,
  type StandardSchema,
} from "../../_internal/standard_schema.ts";
import { type BodyWriter, writeBody } from "./_body_writer.ts";
import { Branches } from "./_branches.ts";
import { toJsonValue } from "./_json_value.ts";
import { type LibraryPlan, planResponse } from "./_library_plan.ts";
import { applyToJson, findPart, hasToJson } from "./_to_json.ts";
import { withhold } from "./_write_only.ts";
import { findFeatures } from "./library_features.ts";

type Outcome = SchemaResult<unknown> | Promise<SchemaResult<unknown>>;

/** Whether an error comes from a lazy schema whose target is declared further down. */
function isTooEarly(error: unknown): boolean {
  return error instanceof ReferenceError || (error as Error).cause instanceof ReferenceError;
}

/**
 * Returns the refused objects whose JSON is a scalar. Such an object, like a `URL`, is offered again
 * as it is, since the schema may declare its class.
 */
function findRefusedScalars(value: unknown, issues: readonly SchemaIssue[]): Set<unknown> {
  const parts = Array.from(issues, ({ path }) => findPart(value, path));
  return new Set(parts.filter((part) => hasToJson(part) && typeof part.toJSON() !== "object"));
}

function describeIssue(value: unknown, issue: SchemaIssue | undefined): string {
  const remedy = findPart(value, issue?.path) instanceof Date
    ? ". Convert the Date with toISOString(), or declare a date in the schema"
    : "";
  return `it breaks its schema at "${describePath(issue?.path)}": ${issue?.message}${remedy}`;
}

export class LibraryWriter implements BodyWriter {
  readonly #schema: StandardSchema;
  #plan: LibraryPlan | undefined;
  /** Whether the schema has turned out to be asynchronous, so that `c.json()` cannot run it. */
  #isAsync = false;

  /** @throws {TypeError} If the schema cannot be used for a response. */
  constructor(schema: StandardSchema) {
    this.#schema = schema;

    let features;
    try {
      features = findFeatures(schema);
    } catch {
      // A lazy part is not defined yet, so the first response makes the plan.
      return;
    }
    try {
      this.#plan = planResponse(schema, features);
    } catch (error) {
      if (!isTooEarly(error)) throw error;
    }
  }

  writeNow(value: unknown): string | undefined {
    if (this.#isAsync) return undefined;

    const result = this.#validate(value);
    if (!(result instanceof Promise)) return this.#writeResult(value, result);

    // zod also returns a promise if a transform throws. `write()` then meets the same error.
    result.then(() => this.#isAsync = true, () => {});
    return undefined;
  }

  async write(value: unknown): Promise<string> {
    return this.#writeResult(value, await this.#validate(value));
  }

  #validate(value: unknown, kept?: Set<unknown>): Outcome {
    const { validator } = this.#getPlan();
    const input = applyToJson(value, kept);
    // zod's asynchronous parse may take a later alternative of a union than its usual one does.
    const result = this.#isAsync
      ? checkSchema(validator, input)
      : validator["~standard"].validate(input);
    if (kept !== undefined) return result;

    const retry = (first: SchemaResult<unknown>): Outcome => {
      if (first.issues === undefined) return first;
      const scalars = findRefusedScalars(value, first.issues);
      return scalars.size === 0 ? first : this.#validate(value, scalars);
    };
    return result instanceof Promise ? result.then(retry) : retry(result);
  }

  #getPlan(): LibraryPlan {
    try {
      return this.#plan ??= planResponse(this.#schema, findFeatures(this.#schema));
    } catch (cause) {
      throw new TypeError(`its schema ${messageOf(cause)}`, { cause });
    }
  }

  #writeResult(value: unknown, result: SchemaResult<unknown>): string {
    if (result.issues !== undefined) {
      const [issue] = result.issues;
      throw new TypeError(describeIssue(value, issue));
    }

    const { declared, marking, isPlain } = this.#getPlan();
    if (declared === undefined && marking.length === 0) {
      return isPlain ? JSON.stringify(result.value) ?? "null" : writeBody(result.value);
    }

    let body = declared === undefined
      ? JSON.parse(writeBody(result.value))
      : new Branches(declared).pick(toJsonValue(declared, result.value));
    for (const reader of marking) body = withhold(reader, body);
    return writeBody(body);
  }
}
