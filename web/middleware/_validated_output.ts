/** Runs a validator on the JSON of a response, in which dates and `bigint`s have become text. */
import type { Keywords } from "../../_internal/declared_properties.ts";
import { setMember } from "../../_internal/records.ts";
import {
  checkSchema,
  describePath,
  type SchemaIssue,
  type SchemaResult,
  type StandardSchema,
} from "../../_internal/standard_schema.ts";
import { jsonText } from "../response/json_text.ts";
import { isContainer } from "./_response_shapes.ts";

/** An issue, with what zod adds to some. */
interface ZodIssue extends SchemaIssue {
  /** The properties that a strict object does not declare. */
  readonly keys?: readonly string[];
  /** The issues of each alternative of a union. */
  readonly errors?: readonly (readonly ZodIssue[])[];
}

interface ZodSchema extends StandardSchema {
  safeParse(value: unknown): { success: boolean; data?: unknown };
}

const BIGINT_TEXT = /^(?:0|-?[1-9]\d*)$/;
const ISO_DATE = /^\d{4}-\d\d-\d\dT[\d:.]+Z$/;

/**
 * Returns a validator's verdict on a body, which it may change. Where the validator refuses the text
 * of a date or a `bigint`, it gets the value.
 */
export async function checkJson(
  schema: StandardSchema,
  body: unknown,
): Promise<SchemaResult<unknown>> {
  const holder = { body };
  let result = await checkSchema(schema, body);
  const first = result;
  if (result.issues !== undefined) {
    for (const issue of result.issues) repair(holder, issue);
    result = await checkSchema(schema, holder.body);
  }
  if (result.issues !== undefined) {
    // An issue of a union does not lead to the date.
    const withDates = JSON.parse(jsonText(holder.body)!, (_key, value) => dateOrSame(value));
    const retried = await checkSchema(schema, withDates);
    if (retried.issues === undefined) result = retried;
  }

  // Later issues may be about a revived value, such as a card number that became a `bigint`.
  if (result.issues !== undefined) return isContainer(body) ? result : first;

  // The validator may have removed properties in place, so the body must not pass for unchanged.
  if (result.value === undefined) return result;
  return { value: JSON.parse(jsonText(result.value) ?? "null") };
}

/**
 * Returns a validator's output for a body, which it may change.
 *
 * @throws {TypeError} If the body breaks the schema.
 */
export async function validatedOutput(schema: StandardSchema, body: unknown): Promise<unknown> {
  const result = await checkJson(schema, body);
  if (result.issues !== undefined) throw breachOf(result.issues);
  return result.value ?? null;
}

/**
 * Returns a validator that follows the order of a zod schema's unions. An asynchronous parse prefers
 * a later alternative to one with a transform, so a valid value is parsed again synchronously.
 */
export function inUnionOrder(schema: StandardSchema): StandardSchema {
  let isAsync = false;
  const validate = async (value: unknown) => {
    const result = await checkSchema(schema, value);
    if (result.issues !== undefined || isAsync) return result;

    try {
      const { success, data } = (schema as ZodSchema).safeParse(value);
      return success ? { value: data } : result;
    } catch {
      // With an asynchronous check, zod has no other parse.
      isAsync = true;
      return result;
    }
  };
  return { "~standard": { version: 1, vendor: "zod", validate } };
}

/** Whether a validator accepts a part of a body. */
export function passes(schema: StandardSchema, value: unknown): Promise<boolean> {
  return checkJson(schema, structuredClone(value)).then(({ issues }) => !issues, () => false);
}

/** The error for a body that a validator refuses. */
export function breachOf([issue]: readonly SchemaIssue[]): TypeError {
  return new TypeError(`it breaks its schema at "${describePath(issue?.path)}": ${issue?.message}`);
}

/** Returns the date or the `bigint` that a text may stand for, or else the value itself. */
function revivedText(value: unknown): unknown {
  return typeof value === "string" && BIGINT_TEXT.test(value) ? BigInt(value) : dateOrSame(value);
}

function dateOrSame(value: unknown): unknown {
  return typeof value === "string" && ISO_DATE.test(value) ? new Date(value) : value;
}

function isAboutKeysOnly({ keys, errors = [] }: ZodIssue): boolean {
  return keys !== undefined || errors.some((issues) => issues.every(isAboutKeysOnly));
}

/** Revives the text that an issue is about, or removes the properties that zod does not recognize. */
function repair(holder: Keywords, { path = [], keys = [], errors = [] }: ZodIssue): void {
  let parent = holder;
  let key = "body";
  for (const step of path) {
    const inner = parent[key];
    key = describePath([step]);
    if (typeof inner !== "object" || inner === null) return;
    // JSON has left out a property that was `undefined`, which its schema may admit.
    if (!Object.hasOwn(inner, key)) return setMember(inner as Keywords, key, undefined);
    parent = inner as Keywords;
  }

  for (const name of keys) delete (parent[key] as Keywords)[name];
  const alternative = errors.find((issues) => issues.every(isAboutKeysOnly));
  for (const issue of alternative ?? []) repair({ body: parent[key] }, issue);

  if (typeof parent[key] === "string") parent[key] = revivedText(parent[key]);
}
