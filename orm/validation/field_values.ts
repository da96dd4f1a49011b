/** Checks one value for a column, with messages for the person who has sent it. */
import type { SchemaResult, StandardSchema } from "../../_internal/standard_schema.ts";
import { DOUBLE_DIGITS } from "../base/decimal.ts";
import { hasRoundedInteger } from "../base/json_numbers.ts";
import { DatabaseError } from "../errors.ts";
import { fit } from "../statements/assignments.ts";
import { check, elementOf } from "../values/encode.ts";
import { mappingOf } from "../values/mappings.ts";
import { checkPortable } from "../values/portable_values.ts";
import { MOMENTS, writeInstant } from "../values/times.ts";
import type { ValueKind } from "../values/value_kind.ts";
import type { Field, RowIssue } from "./types.ts";

/** A value that a column does not take, with messages for the person who has sent it. */
class InvalidValue extends Error {
  /** Their paths start within the column. */
  readonly issues: readonly RowIssue[];

  constructor(issues: string | readonly RowIssue[]) {
    super("is not valid");
    this.issues = typeof issues === "string" ? [{ message: issues }] : issues;
  }
}

const KIND_MESSAGES: Partial<Record<ValueKind, string>> = {
  integer: "must be a whole number",
  bigint: "must be a whole number",
  real: "must be a number",
  numeric: "must be a number",
  text: "must be text",
  boolean: "must be true or false",
  date: "must be a date",
  time: "must be a time",
  interval: "must be a duration",
  uuid: "must be a UUID",
  blob: "must be a file",
};

/** Says what a column takes. The ORM's own errors are written for programmers. */
function describeRefusal(
  { kind, length, precision, scale = 0, values, codec }: Field,
  content: unknown,
): string {
  if (values !== undefined) return `must be one of ${values.join(", ")}`;
  if (MOMENTS.includes(kind)) {
    const isLocal = typeof content === "string" && /^[\d-]+[T ][\d:.]+$/.test(content);
    return isLocal ? "must be a date and a time with an offset" : "must be a date and a time";
  }
  if ((mappingOf({ kind, codec })?.perUnit ?? 1) !== 1) return "must be a number";

  const isNumber = /^-?[\d.]+$/.test(typeof content === "object" ? "" : String(content)) &&
    !Number.isNaN(Number(content));
  if (precision !== undefined && isNumber) {
    return `must have at most ${precision - scale} digits before the decimal point`;
  }
  if (kind === "text" && typeof content === "string") {
    const isLong = content.length > (length ?? Infinity);
    return isLong
      ? `must have at most ${length} characters`
      : "has a character that is not allowed";
  }
  return KIND_MESSAGES[kind] ?? "is not valid";
}

/** Refuses a number of which the column would keep digits that JSON's parser may have changed. */
function checkExact(content: unknown, decimal: string): void {
  if (typeof content !== "number" || Number.isSafeInteger(content)) return;
  const digits = decimal.replace(/(?<=\.\d*?)0+$/, "").replace(/\D/g, "").replace(/^0+/, "");
  if (digits.length <= DOUBLE_DIGITS) return;
  throw new InvalidValue(`must be a string to have more than ${DOUBLE_DIGITS} digits`);
}

export function listIssues(
  { issues = [] }: SchemaResult<unknown>,
  path: string[] = [],
): RowIssue[] {
  return issues.map(({ message, path: inner = [] }) => {
    const steps = Array.from(inner, (step) => String(typeof step === "object" ? step.key : step));
    return { message, path: [...path, ...steps] };
  });
}

function runValidator(validator: StandardSchema, content: unknown): SchemaResult<unknown> {
  const result = validator["~standard"].validate(content);
  if (!(result instanceof Promise)) return result;

  // Its verdict is not awaited, and must not end the process.
  result.catch(() => {});
  throw new DatabaseError("bad_query", "The validator of a JSON column must be synchronous");
}

export function outputOf(result: SchemaResult<unknown>, path?: string[]): unknown {
  if (result.issues === undefined) return result.value;
  throw new InvalidValue(listIssues(result, path));
}

/** Runs a column's validator, if it has one, on its value or on each element of its list. */
function validated({ validator, kind }: Field, content: unknown): unknown {
  if (validator === undefined) return content;
  if (kind === "json") return outputOf(runValidator(validator, content));
  if (!Array.isArray(content)) return content;
  return content.map((item, index) => outputOf(runValidator(validator, item), [String(index)]));
}

/** Converts the forms that values take in JSON; anything else is left for the check to refuse. */
function revive(kind: ValueKind, content: unknown): unknown {
  const element = elementOf(kind);
  if (element !== undefined && Array.isArray(content)) {
    if (element !== "json" && content.some((one) => one === null || Array.isArray(one))) {
      throw new InvalidValue("must be a flat list without null");
    }
    return content.map((one) => revive(element, one));
  }
  const isNumber = typeof content === "number" || typeof content === "bigint";
  if (isNumber && (kind === "bigint" || kind === "numeric")) {
    return check(kind, content);
  }
  if (typeof content !== "string") return content;
  switch (kind) {
    case "bigint":
      return /^-?\d{1,19}$/.test(content) ? BigInt(content) : content;
    case "blob":
      return Uint8Array.fromBase64(content);
    case "timestamp":
    case "datetime":
    case "offset":
    case "milliseconds":
    case "seconds":
      return new Date(writeInstant(content) ?? NaN);
    default:
      return content;
  }
}

function validValue(definition: Field, content: unknown): unknown {
  const { kind, notNull, values, codec } = definition;
  if (content === null) {
    if (notNull) throw new InvalidValue("must not be null");
    return null;
  }
  const revived = codec === undefined ? revive(kind, content) : content;
  const stored = validated(definition, fit(revived, definition));
  checkPortable(kind, check(kind, stored), definition.databaseType);
  if (codec === undefined && (elementOf(kind) ?? kind) === "numeric") {
    const decimals = [stored].flat() as string[];
    [content].flat().forEach((item, index) => checkExact(item, decimals[index]!));
  }
  if (codec === undefined && (elementOf(kind) ?? kind) === "json" && hasRoundedInteger(stored)) {
    throw new InvalidValue("must have its 64-bit integers as strings");
  }
  if (values !== undefined && ![stored].flat().every((one) => values.includes(one as string))) {
    throw new InvalidValue(`must be one of ${values.join(", ")}`);
  }
  return codec === undefined ? stored : codec.read(stored);
}

/** Runs a column's own checks, whose errors become issues. */
function attempt(
  field: Field,
  content: unknown,
  convert: typeof validValue,
): SchemaResult<unknown> {
  try {
    return { value: convert(field, content) };
  } catch (error) {
    if (error instanceof DatabaseError && error.code === "bad_query") throw error;
    if (error instanceof InvalidValue) return { issues: error.issues };
    return { issues: [{ message: describeRefusal(field, content) }] };
  }
}

/** Checks a value by its column, then by its rule, and the rule's output by the column again. */
export function validateField(
  field: Field,
  content: unknown,
): SchemaResult<unknown> | Promise<SchemaResult<unknown>> {
  const checked = attempt(field, content, validValue);
  if (field.rule === undefined || checked.issues !== undefined || checked.value === null) {
    return checked;
  }

  const finish = (ruled: SchemaResult<unknown>) =>
    ruled.issues ? ruled : attempt({ ...field, validator: undefined! }, ruled.value, validValue);
  const result = field.rule["~standard"].validate(checked.value);
  return result instanceof Promise ? result.then(finish) : finish(result);
}

/** Checks only a value's type, since a database may hold what an insert would refuse. */
function readValue({ kind, notNull, codec }: Field, content: unknown): unknown {
  if (content === null && notNull) throw new InvalidValue("must not be null");
  if (content === null || codec !== undefined) return content;

  const revived = revive(kind, content);
  check(kind, revived);
  return revived;
}

/** Checks a value that a select has returned. */
export function validateSelected(field: Field, content: unknown): SchemaResult<unknown> {
  return attempt(field, content, readValue);
}
