/** Checks the properties of a row. */
import type { SchemaResult } from "../../_internal/standard_schema.ts";
import type { ColumnDefinition } from "../column.ts";
import { KEPT_COLUMN } from "../statements/assignments.ts";
import { listIssues, outputOf, validateField } from "./field_values.ts";
import { validatePatch } from "./patches.ts";
import type { Field, RowIssue, RowResult } from "./types.ts";

/** The columns of an update that a form does not simply replace. */
export interface FormEdits {
  /** The JSON columns of which the form has only some parts. */
  readonly patched?: readonly string[];
  /** The columns that were left out, since the user left them alone. */
  readonly kept?: readonly string[];
}

export function isRequired(definition: ColumnDefinition): boolean {
  const { kind, notNull = false, primaryKey, makeDefault } = definition;
  const numbersItself = primaryKey && (kind === "integer" || kind === "bigint");
  return notNull && !numbersItself && definition.default === undefined && makeDefault === undefined;
}

const MAX_REPORTED = 20;

export function collectRow(
  keys: readonly string[],
  results: readonly SchemaResult<unknown>[],
  rowIssues: readonly RowIssue[],
): RowResult<never> {
  const issues = results.flatMap((result, at) =>
    listIssues(result, [keys[at]!]).slice(0, MAX_REPORTED)
  );
  if (rowIssues.length + issues.length > 0) return { issues: [...rowIssues, ...issues] };
  return {
    value: Object.fromEntries(keys.map((key, at) => [key, outputOf(results[at]!)])) as never,
  };
}

export const NOT_AN_OBJECT = { issues: [{ message: "must be an object" }] };
export const MISSING = { issues: [{ message: "is required" }] };

export function isRow(input: unknown): input is Record<string, unknown> {
  return typeof input === "object" && input !== null && !Array.isArray(input);
}

export function validateRow(
  columns: ReadonlyMap<string, Field>,
  isInsert: boolean,
  input: unknown,
  { patched = [], kept = [] }: FormEdits = {},
): RowResult<never> | Promise<RowResult<never>> {
  if (!isRow(input)) return NOT_AN_OBJECT;

  const given = new Map(Object.entries(input).filter(([, content]) => content !== undefined));
  const issues: RowIssue[] = [...given.keys()].filter((key) => !columns.has(key))
    .slice(0, MAX_REPORTED).map((key) => ({ message: "cannot be set", path: [key] }));
  if (!isInsert && given.size === 0) {
    const key = kept.find((key) => columns.has(key));
    if (key !== undefined) return { value: { [KEPT_COLUMN]: key } as never };
    issues.push({ message: "must set at least one property" });
  }

  const keys = [...columns.keys()].filter((key) =>
    given.has(key) || (isInsert && isRequired(columns.get(key)!))
  );
  const results = keys.map((key) => {
    if (!given.has(key)) return MISSING;
    return (patched.includes(key) ? validatePatch : validateField)(
      columns.get(key)!,
      given.get(key),
    );
  });
  return results.some((result) => result instanceof Promise)
    ? Promise.all(results).then((ready) => collectRow(keys, ready, issues))
    : collectRow(keys, results as SchemaResult<unknown>[], issues);
}
