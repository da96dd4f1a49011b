/** Runs a validator on the JSON of a response, in which dates and `bigint`s have become text. */
import type { Keywords } from "../../_internal/declared_properties.ts";
import {
  checkSchema,
  describePath,
  type SchemaIssue,
  type StandardSchema,
} from "../../_internal/standard_schema.ts";
import { jsonText } from "../_json_text.ts";

const ISO_DATE = /^\d{4}-\d\d-\d\dT[\d:.]+Z$/;

/**
 * Returns a validator's output for a body, which it may change. Where the validator refuses the text
 * of a date or a `bigint`, it gets the value.
 *
 * @throws {TypeError} If the body breaks the schema.
 */
export async function validatedOutput(schema: StandardSchema, body: unknown): Promise<unknown> {
  const holder = { body };
  let result = await checkSchema(schema, body);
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

  // The validator may have removed properties in place, so the body must not pass for unchanged.
  if (result.issues === undefined) return JSON.parse(jsonText(result.value) ?? "null");

  const [issue] = result.issues;
  throw new TypeError(`it breaks its schema at "${describePath(issue?.path)}": ${issue?.message}`);
}

function dateOrSame(value: unknown): unknown {
  return typeof value === "string" && ISO_DATE.test(value) ? new Date(value) : value;
}

/** Revives the text that an issue is about, or removes the `keys` that zod does not recognize. */
function repair(
  holder: Keywords,
  { path = [], keys = [] }: SchemaIssue & { keys?: string[] },
): void {
  let parent = holder;
  let key = "body";
  for (const step of path) {
    const inner = parent[key];
    key = describePath([step]);
    if (typeof inner !== "object" || inner === null || !Object.hasOwn(inner, key)) return;
    parent = inner as Keywords;
  }

  for (const name of keys) delete (parent[key] as Keywords)[name];

  const text = parent[key];
  if (typeof text !== "string") return;
  if (ISO_DATE.test(text)) parent[key] = new Date(text);
  else if (/^-?\d+$/.test(text)) parent[key] = BigInt(text);
}
