/** Writes the responses that the schema of a validation library outputs. */
import { messageOf } from "../../_internal/message_of.ts";
import {
  checkSchema,
  describePath,
  type SchemaResult,
  type StandardSchema,
} from "../../_internal/standard_schema.ts";
import { type BodyWriter, writeBody } from "./_body_writer.ts";
import { Branches } from "./_branches.ts";
import { toJsonValue } from "./_json_value.ts";
import { type LibraryPlan, planResponse } from "./_library_plan.ts";
import { withhold } from "./_write_only.ts";
import { findFeatures } from "./library_features.ts";

/** Whether an error comes from a lazy schema whose target is declared further down. */
function isTooEarly(error: unknown): boolean {
  return error instanceof ReferenceError || (error as Error).cause instanceof ReferenceError;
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

    const result = this.#getPlan().validator["~standard"].validate(value);
    if (!(result instanceof Promise)) return this.#writeResult(result);

    // zod also returns a promise if a transform throws. `write()` then meets the same error.
    result.then(() => this.#isAsync = true, () => {});
    return undefined;
  }

  async write(value: unknown): Promise<string> {
    const { validator } = this.#getPlan();
    // zod's asynchronous parse may take a later alternative of a union than its usual one does.
    const result = this.#isAsync
      ? checkSchema(validator, value)
      : validator["~standard"].validate(value);
    return this.#writeResult(await result);
  }

  #getPlan(): LibraryPlan {
    try {
      return this.#plan ??= planResponse(this.#schema, findFeatures(this.#schema));
    } catch (cause) {
      throw new TypeError(`its schema ${messageOf(cause)}`, { cause });
    }
  }

  #writeResult(result: SchemaResult<unknown>): string {
    if (result.issues !== undefined) {
      const [issue] = result.issues;
      throw new TypeError(
        `it breaks its schema at "${describePath(issue?.path)}": ${issue?.message}`,
      );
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
