import { checkOptions } from "../_internal/options.ts";
import type { JsonSchemaSource, StandardSchema } from "../_internal/standard_schema.ts";
import { columnOf, fit, referringKeysOf } from "./statements/assignments.ts";
import { DOUBLE_DIGITS } from "./base/decimal.ts";
import { check, elementOf } from "./values/encode.ts";
import { guarding } from "./base/options.ts";
import { checkPortable } from "./values/portable_values.ts";
import { MOMENTS, writeInstant } from "./values/times.ts";
import type { ColumnDefinition } from "./column.ts";
import type { ValueKind } from "./values/value_kind.ts";
import { hasRoundedInteger } from "./base/json_numbers.ts";
import { DatabaseError } from "./errors.ts";
import type { Sql } from "./sql.ts";
import { type InferInsert, type InferUpdate, infoOf, type TableBase } from "./table.ts";

/**
 * One thing that is wrong with a row.
 *
 * @category Tables and columns
 */
export interface RowIssue {
  /** The reason. */
  readonly message: string;
  /** The property, and the place within its JSON, unless it concerns the row as a whole. */
  readonly path?: readonly string[];
}

/**
 * A valid row, or what is wrong with the input.
 *
 * @category Tables and columns
 */
export type RowResult<Row> = { readonly value: Row; readonly issues?: undefined } | {
  readonly issues: readonly RowIssue[];
};

/**
 * A synchronous validator of rows, in the shape of Standard Schema 1.
 *
 * @category Tables and columns
 */
export interface RowSchema<Row, Input = unknown> {
  /** The properties that the standard prescribes. */
  readonly "~standard": {
    readonly version: 1;
    readonly vendor: "groundwork";
    readonly validate: (input: unknown) => RowResult<Row>;
    readonly jsonSchema?: JsonSchemaSource;
    readonly types?: { readonly input: Input; readonly output: Row };
  };
}

/**
 * Options of {@linkcode insertSchema} and {@linkcode updateSchema}.
 *
 * @category Tables and columns
 */
export interface RowSchemaOptions<K extends string> {
  /**
   * Properties that the input must not have, since the program sets them: a key, an owner, a role.
   *
   * @default {none}
   */
  omit?: readonly K[];
  /** Whether the input may set the table's `version` and `softDelete` columns; `false` by default. */
  managed?: boolean;
}

/**
 * A validated row: values only, without the omitted properties.
 *
 * @category Tables and columns
 */
export type ValidRow<Row, K extends string> = {
  [P in keyof Row as Exclude<P, K>]: Exclude<Row[P], Sql>;
};

/**
 * A value, or its form in JSON.
 *
 * @internal
 */
type Sent<Value> = Value extends Date | Uint8Array ? Value | string
  : Value extends bigint ? Value | string | number
  : Value extends readonly (infer Item extends Date | Uint8Array | bigint)[] ? Sent<Item>[]
  : Value;

/**
 * The validator of a row, which takes the values' forms in JSON too.
 *
 * @internal
 */
type SchemaOf<Row> = RowSchema<Row, { [P in keyof Row]: Sent<Row[P]> }>;

/** Refuses a number of which the column would keep digits that JSON's parser may have changed. */
function checkExact(content: unknown, decimal: string): void {
  if (typeof content !== "number" || Number.isSafeInteger(content)) return;
  const digits = decimal.replace(/(?<=\.\d*?)0+$/, "").replace(/\D/g, "").replace(/^0+/, "");
  if (digits.length <= DOUBLE_DIGITS) return;
  throw new DatabaseError(
    "bad_value",
    `Must be a string to have more than ${DOUBLE_DIGITS} digits`,
  );
}

/** The issues that a JSON column's validator has found, with paths that start within the column. */
class InvalidJson extends Error {
  readonly issues: readonly RowIssue[];

  constructor(issues: readonly RowIssue[]) {
    super("Is not valid");
    this.issues = issues;
  }
}

function validJson(validator: StandardSchema, content: unknown, path: string[] = []): unknown {
  const result = validator["~standard"].validate(content);
  if (result instanceof Promise) {
    // Its verdict is not awaited, and must not end the process.
    result.catch(() => {});
    throw new DatabaseError("bad_query", "The validator of a JSON column must be synchronous");
  }
  if (result.issues === undefined) return result.value;

  throw new InvalidJson(
    result.issues.slice(0, MAX_REPORTED).map(({ message, path: inner = [] }) => {
      const steps = inner.map((step) => String(typeof step === "object" ? step.key : step));
      return { message, path: [...path, ...steps] };
    }),
  );
}

/** Runs a column's validator, if it has one, on its value or on each element of its list. */
function validated({ validator, kind }: ColumnDefinition, content: unknown): unknown {
  if (validator === undefined) return content;
  if (kind === "json") return validJson(validator, content);
  if (!Array.isArray(content)) return content;
  return content.map((item, index) => validJson(validator, item, [String(index)]));
}

/** Converts the forms that values take in JSON; anything else is left for the check to refuse. */
function revive(kind: ValueKind, content: unknown): unknown {
  const element = elementOf(kind);
  if (element !== undefined && Array.isArray(content)) {
    if (element !== "json" && content.some((one) => one === null || Array.isArray(one))) {
      throw new DatabaseError("bad_value", "Must be a flat list without null");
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

function validValue(definition: ColumnDefinition, content: unknown): unknown {
  const { kind, notNull, values, codec } = definition;
  if (content === null) {
    if (notNull) throw new DatabaseError("bad_value", "Must not be null");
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
    throw new DatabaseError("bad_value", "Must have its 64-bit integers as strings");
  }
  if (values !== undefined && ![stored].flat().every((one) => values.includes(one as string))) {
    throw new DatabaseError("bad_value", `Must be one of ${values.join(", ")}`);
  }
  return codec === undefined ? stored : codec.read(stored);
}

function isRequired(definition: ColumnDefinition): boolean {
  const { kind, notNull = false, primaryKey, makeDefault } = definition;
  const numbersItself = primaryKey && (kind === "integer" || kind === "bigint");
  return notNull && !numbersItself && definition.default === undefined && makeDefault === undefined;
}

const MAX_REPORTED = 20;

function validateRow(
  columns: ReadonlyMap<string, ColumnDefinition>,
  isInsert: boolean,
  input: unknown,
): RowResult<never> {
  if (typeof input !== "object" || input === null || Array.isArray(input)) {
    return { issues: [{ message: "Must be an object" }] };
  }
  const given = new Map(Object.entries(input).filter(([, content]) => content !== undefined));
  const issues: RowIssue[] = [...given.keys()].filter((key) => !columns.has(key))
    .slice(0, MAX_REPORTED).map((key) => ({ message: "Cannot be set", path: [key] }));
  if (!isInsert && given.size === 0) issues.push({ message: "Must set at least one property" });
  for (const [key, definition] of columns) {
    try {
      if (given.has(key)) given.set(key, validValue(definition, given.get(key)));
      else if (isInsert && isRequired(definition)) {
        issues.push({ message: "Is required", path: [key] });
      }
    } catch (error) {
      if (error instanceof DatabaseError && error.code === "bad_query") throw error;
      if (error instanceof InvalidJson) {
        issues.push(...error.issues.map((issue) => ({ ...issue, path: [key, ...issue.path!] })));
        continue;
      }
      issues.push({
        message: error instanceof DatabaseError ? error.message : "Is not valid",
        path: [key],
      });
    }
  }
  return issues.length > 0 ? { issues } : { value: Object.fromEntries(given) as never };
}

/** The JSON Schemas of the kinds that are more than any string. */
const JSON_FORMS: Partial<Record<ValueKind, { type: string; [keyword: string]: string }>> = {
  integer: { type: "integer" },
  bigint: { type: "string", pattern: "^-?[0-9]{1,19}$" },
  real: { type: "number" },
  boolean: { type: "boolean" },
  uuid: { type: "string", format: "uuid" },
  date: { type: "string", format: "date" },
  blob: { type: "string", contentEncoding: "base64" },
};

/** The pattern of the decimals that a column keeps as they are. */
function decimalPattern({ precision, scale = 0 }: ColumnDefinition): string {
  if (precision === undefined) return "^-?[0-9]+(\\.[0-9]+)?$";
  const whole = precision > scale ? `[0-9]{1,${precision - scale}}` : "0";
  return `^-?${whole}${scale > 0 ? `(\\.[0-9]{1,${scale}})?` : ""}$`;
}

/** Describes a validator as a part of another schema, at the JSON Pointer `place`. */
function embedded(validator: StandardSchema, side: "input" | "output", place: string): object {
  let described: object | undefined;
  try {
    described = validator["~standard"].jsonSchema?.[side]({ target: "draft-2020-12" });
  } catch {
    // JSON Schema cannot say what a transformation returns.
  }
  const { $schema: _, ...schema } = JSON.parse(
    JSON.stringify(described ?? {}),
    (key, content) =>
      key === "$ref" && /^#(?:\/|$)/.test(content) ? place + content.slice(1) : content,
  );
  return schema;
}

function jsonSchemaOf(
  definition: ColumnDefinition,
  side: "input" | "output",
  place: string,
): object {
  const { kind, notNull, values, length, codec, validator } = definition;
  if (kind === "dynamic" || codec !== undefined) return {};
  if (kind === "json") {
    if (validator === undefined) return {};
    if (notNull) return embedded(validator, side, place);
    return { anyOf: [embedded(validator, side, `${place}/anyOf/0`), { type: "null" }] };
  }

  const element = elementOf(kind);
  const form = element === undefined
    ? {
      ...JSON_FORMS[kind] ?? { type: "string" },
      ...MOMENTS.includes(kind) && { format: "date-time" },
      ...kind === "numeric" && { pattern: decimalPattern(definition) },
      ...values && { enum: notNull ? values : [...values, null] },
      ...length && { maxLength: length },
    }
    : {
      type: "array",
      items: jsonSchemaOf({ ...definition, kind: element, notNull: true }, side, `${place}/items`),
    };
  return notNull ? form : { ...form, type: [form.type, "null"] };
}

function pointerTo(key: string): string {
  return `#/properties/${encodeURIComponent(key.replaceAll("~", "~0").replaceAll("/", "~1"))}`;
}

/** A boolean default that is computed may be true, and must not check an unchecked box either. */
function formDefaultOf({ kind, default: given, makeDefault }: ColumnDefinition): unknown {
  const isComputed = makeDefault !== undefined || (typeof given === "object" && given !== null);
  return kind === "boolean" && isComputed ? true : given;
}

function rowSchema(
  table: TableBase,
  options: RowSchemaOptions<string>,
  isInsert: boolean,
): RowSchema<never, never> {
  const { omit = [], managed } = checkOptions(
    "a row schema",
    options,
    { omit: "strings", managed: "boolean" },
    guarding("omit"),
  );
  const info = infoOf(table);
  const omitted = omit.map((key) => columnOf(info, key));
  for (const column of managed ? [] : [info.options.version, info.options.softDelete]) {
    if (column && !(isInsert && isRequired(column.definition))) {
      omitted.push(columnOf(info, column.key));
    }
  }
  const columns = new Map(
    [...info.columns.values()].filter((column) =>
      !omitted.includes(column) && !column.definition.generated
    )
      .map((column) => [
        column.key,
        // A key that refers to another row is required like any other column.
        referringKeysOf(info).includes(column)
          ? { ...column.definition, primaryKey: false, notNull: true }
          : column.definition,
      ]),
  );
  const validate = (input: unknown) => validateRow(columns, isInsert, input);
  const source = (side: "input" | "output") => ({
    type: "object",
    properties: Object.fromEntries(
      [...columns].map(([key, one]) => [key, jsonSchemaOf(one, side, pointerTo(key))]),
    ),
    required: [...columns].filter(([, one]) => isInsert && isRequired(one)).map(([key]) => key),
    additionalProperties: false,
  });
  const jsonSchema = { input: () => source("input"), output: () => source("output") };
  const standard = { version: 1, vendor: "groundwork", validate, jsonSchema } as const;

  // The reader of forms needs these to tell what an empty input means, and which text is JSON.
  const nullable = [...columns].filter(([, one]) => !one.notNull).map(([key]) => key);
  const json = [...columns]
    .filter(([, { kind, codec }]) => (elementOf(kind) ?? kind) === "json" && codec === undefined)
    .map(([key]) => key);
  const defaults = new Map(
    isInsert ? [...columns].map(([key, one]) => [key, formDefaultOf(one)]) : [],
  );
  const schema = {
    "~standard": standard,
    "~columns": { isUpdate: !isInsert, nullable, json, defaults },
  };
  return schema;
}

/**
 * A [Standard Schema](https://standardschema.dev) of the rows that an insert takes. It refuses unknown
 * properties, and converts from JSON: ISO 8601 to `Date`, digits to `bigint`, Base64 to bytes.
 *
 * It takes a decimal as a string, or as a number of up to 15 digits. A `json()` column admits any
 * JSON unless it has `validatedBy()`.
 *
 * @throws {DatabaseError} With code `missing_column` if `omit` names something that is not a column.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { insertSchema, integer, table, text } from "@groundwork/std/orm";
 *
 * const users = table("users", { id: integer().primaryKey(), name: text().notNull() });
 * const { validate } = insertSchema(users, { omit: ["id"] })["~standard"];
 * assertEquals(validate({}), { issues: [{ message: "Is required", path: ["name"] }] });
 * ```
 *
 * @category Tables and columns
 */
export function insertSchema<T extends TableBase, K extends keyof InferInsert<T> & string = never>(
  table: T,
  options: RowSchemaOptions<K> = {},
): SchemaOf<ValidRow<InferInsert<T>, NoInfer<K>>> {
  return rowSchema(table, options, true);
}

/**
 * Like {@linkcode insertSchema}, for the values of an update: any of the properties, at least one.
 *
 * @example
 * ```ts
 * import { integer, table, text, updateSchema } from "@groundwork/std/orm";
 * import { assertEquals } from "@std/assert";
 *
 * const users = table("users", { name: text().notNull(), age: integer() });
 * const { validate } = updateSchema(users)["~standard"];
 * assertEquals(validate({ age: 30 }), { value: { age: 30 } });
 * ```
 *
 * @category Tables and columns
 */
export function updateSchema<T extends TableBase, K extends keyof InferUpdate<T> & string = never>(
  table: T,
  options: RowSchemaOptions<K> = {},
): SchemaOf<ValidRow<InferUpdate<T>, NoInfer<K>>> {
  return rowSchema(table, options, false);
}
