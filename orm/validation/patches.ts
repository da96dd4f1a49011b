/**
 * Checks a form's fields for some parts of a JSON column. Only the update knows the stored value, so
 * it merges them into that, and checks the whole.
 */
import { isPlainObject } from "../../_internal/records.ts";
import type { SchemaResult } from "../../_internal/standard_schema.ts";
import { DatabaseError } from "../errors.ts";
import { and, eq } from "../expressions.ts";
import { join, sql } from "../sql.ts";
import { cell, columnOf, EDIT, type Edit } from "../statements/assignments.ts";
import { primaryKeyOf, type TableInfo } from "../table.ts";
import { listIssues, validateField } from "./field_values.ts";
import { findSentRows, mergePatch, PRESETS, readPart, SENT_ROWS } from "./merge_patch.ts";
import type { Field } from "./types.ts";

function hasParts(value: unknown): value is object {
  return isPlainObject(value) || Array.isArray(value);
}

/** Whether a path leads to a value that the user has filled in. */
function isFilled(patch: unknown, path: readonly string[]): boolean {
  const part = path.reduce(readPart, patch);
  return !hasParts(part) && (part ?? "") !== "";
}

/** Whether a path leads to a key that a patch leaves as it is. */
function isLacking(patch: unknown, [key, ...rest]: readonly string[]): boolean {
  if (key === undefined || !hasParts(patch)) return false;
  return !Object.hasOwn(patch, key) || isLacking(readPart(patch, key), rest);
}

function isBlank(patch: unknown): boolean {
  if (hasParts(patch)) return Object.values(patch).every(isBlank);
  return (patch ?? "") === "" || patch === false;
}

/** Returns the parts of a validator's output that a patch has: a default must replace no stored value. */
function pickPatched(output: unknown, patch: unknown): unknown {
  if (patch === undefined) return undefined;
  if (isPlainObject(patch) && isPlainObject(output)) {
    const entries = Object.entries(patch);
    const picked = Object.fromEntries(
      entries.map(([key, part]) => [key, pickPatched(readPart(output, key), part)]),
    );
    return Object.defineProperty(picked, PRESETS, { value: readPart(patch, PRESETS) });
  }

  const sentRows = findSentRows(patch);
  if (!sentRows || !Array.isArray(output) || output.length !== readPart(patch, "length")) {
    return output;
  }
  const rows = output.map((row, at) => pickPatched(row, readPart(patch, at)));
  return Object.defineProperty(rows, SENT_ROWS, { value: sentRows });
}

function isSameJson(a: unknown, b: unknown): boolean {
  if (a instanceof Date) return isSameJson(b, a.toJSON());
  if (b instanceof Date) return isSameJson(a, b.toJSON());
  if (!hasParts(a) || !hasParts(b)) return a === b;
  return Object.keys({ ...a, ...b }).every((key) => isSameJson(readPart(a, key), readPart(b, key)));
}

/**
 * Takes from a validator's output the defaults of new objects and of emptied keys, and with `isRaw`
 * the changed values. Whatever the user left alone stays.
 */
function adoptOutput(stored: unknown, merged: unknown, output: unknown, isRaw: boolean): unknown {
  if (merged === stored) return stored;
  if (Array.isArray(merged) && Array.isArray(output) && merged.length === output.length) {
    const old = Array.isArray(stored) ? stored : [];
    return merged.map((row, at) =>
      old.includes(row) ? row : adoptOutput(old[at], row, output[at], isRaw)
    );
  }
  if (!isPlainObject(merged) || !isPlainObject(output)) {
    return isRaw || merged === undefined ? output : merged;
  }

  const keys = Object.keys({ ...merged, ...output });
  const entries = keys.map((key) => {
    const [part, made] = [readPart(merged, key), readPart(output, key)];
    if (part === undefined && !isPlainObject(stored)) return [key, made];
    return [key, adoptOutput(readPart(stored, key), part, made, isRaw)];
  });
  return Object.fromEntries(entries.filter(([, part]) => part !== undefined));
}

/** Returns the value that gives each row its own result. */
function chooseByRow(
  info: TableInfo,
  key: string,
  rows: readonly Record<string, unknown>[],
  values: readonly unknown[],
): unknown {
  const column = columnOf(info, key);
  if (rows.every((row, at) => row[key] === values[at])) return column;
  if (values.every((value) => isSameJson(value, values[0]))) return values[0];

  const primaryKey = primaryKeyOf(info);
  if (primaryKey.length === 0) {
    const message = `Cannot set some parts of ${key} in several rows without a primary key`;
    throw new DatabaseError("bad_query", message);
  }
  const cases = rows.map((row, at) => {
    const isRow = and(...primaryKey.map((part) => eq(part, row[part.key])));
    return sql`WHEN ${isRow} THEN ${cell(column, values[at])}`;
  });
  return sql`CASE ${join(cases, " ")} ELSE ${column} END`.reads("json");
}

/** `checked` is the output for the patch alone, if that was valid. */
function createEdit(field: Field, patch: unknown, checked: unknown): Edit {
  const hasSchema = (field.validator ?? field.rule) !== undefined;

  const apply = async (table: string, key: string, stored: unknown) => {
    const merged = mergePatch(stored, patch, hasSchema ? undefined : stored);
    // A transform may not take its own output.
    if (merged === stored || isSameJson(merged, checked)) return merged;

    const result = await validateField(field, merged);
    if (!result.issues) return adoptOutput(stored, merged, result.value, checked === undefined);

    const issues = listIssues(result, [key]);
    const reason = `${issues[0]?.path?.join(".")}: ${issues[0]?.message}`;
    const error = new DatabaseError("check", `Cannot update ${table}: ${reason}`, { table });
    // `validate()` shows the issues at their fields.
    throw Object.assign(error, { properties: [key], "~issues": issues });
  };

  return async (info, key, rows) => {
    const values = await Promise.all(rows.map((row) => apply(info.name, key, row[key])));
    return chooseByRow(info, key, rows, values);
  };
}

/** Checks what can be checked of a patch, and marks it for the update. */
export function validatePatch(
  field: Field,
  content: unknown,
): SchemaResult<unknown> | Promise<SchemaResult<unknown>> {
  const finish = (result: SchemaResult<unknown>): SchemaResult<unknown> => {
    // The stored value may have the keys that are missing, or be as blank as the form.
    const all = listIssues(result);
    const needsStored = all.some(({ path }) => isLacking(content, path!)) ||
      (isPlainObject(content) && isBlank(content));
    const issues = needsStored ? all.filter(({ path }) => isFilled(content, path!)) : all;
    if (issues.length > 0) return { issues };

    const checked = result.issues ? undefined : result.value;
    const patch = result.issues ? content : pickPatched(checked, content);
    if (!hasParts(patch)) return result;
    const edit = createEdit(field, patch, checked);
    return { value: Object.defineProperty(patch, EDIT, { value: edit }) };
  };
  const result = validateField(field, content);
  return result instanceof Promise ? result.then(finish) : finish(result);
}
