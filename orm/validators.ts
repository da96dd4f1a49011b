import { checkOptions } from "../_internal/options.ts";
import { isPlainObject } from "../_internal/records.ts";
import type {
  JsonSchemaSource,
  SchemaResult,
  StandardSchema,
} from "../_internal/standard_schema.ts";
import { columnOf, fit, referringKeysOf } from "./statements/assignments.ts";
import { type JsonPatch, markPatch } from "./statements/json_patch.ts";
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
import {
  type InferInsert,
  type InferSelect,
  type InferUpdate,
  infoOf,
  type TableBase,
} from "./table.ts";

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
 * A Standard Schema for each of some properties of a row, such as `z.email()`. It gets the value in
 * the column's type, so a decimal as a string, and never `null`. Its output is stored.
 *
 * @category Tables and columns
 */
export type ColumnRules<Row> = { readonly [Property in keyof Row]?: StandardSchema };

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

/**
 * The validator of a row with rules, which may be asynchronous.
 *
 * @internal
 */
type RuledSchemaOf<Row> = StandardSchema<{ [P in keyof Row]: Sent<Row[P]> }, Row>;

/** A column, with the program's rule for it. */
interface Field extends ColumnDefinition {
  readonly rule?: StandardSchema | undefined;
  /** Whether the value has only some keys of the stored JSON. */
  readonly isPatch?: boolean;
}

/** A value that a column does not take, with messages for the person who has sent it. */
class InvalidValue extends Error {
  /** Their paths start within the column. */
  readonly issues: readonly RowIssue[];

  constructor(issues: string | readonly RowIssue[]) {
    super("Is not valid");
    this.issues = typeof issues === "string" ? [{ message: issues }] : issues;
  }
}

const KIND_MESSAGES: Partial<Record<ValueKind, string>> = {
  integer: "Must be a whole number",
  bigint: "Must be a whole number",
  real: "Must be a number",
  numeric: "Must be a number",
  text: "Must be text",
  boolean: "Must be true or false",
  date: "Must be a date",
  time: "Must be a time",
  interval: "Must be a duration",
  uuid: "Must be a UUID",
  blob: "Must be a file",
};

/** Says what a column takes. The ORM's own errors are written for programmers. */
function describeRefusal(
  { kind, length, precision, scale = 0, values }: Field,
  content: unknown,
): string {
  if (values !== undefined) return `Must be one of ${values.join(", ")}`;
  if (MOMENTS.includes(kind)) return "Must be a date and a time with an offset";

  const isNumber = /^-?[\d.]+$/.test(typeof content === "object" ? "" : String(content)) &&
    !Number.isNaN(Number(content));
  if (precision !== undefined && isNumber) {
    return `Must have at most ${precision - scale} digits before the decimal point`;
  }
  if (kind === "text" && typeof content === "string") {
    const isLong = content.length > (length ?? Infinity);
    return isLong
      ? `Must have at most ${length} characters`
      : "Has a character that is not allowed";
  }
  return KIND_MESSAGES[kind] ?? "Is not valid";
}

/** Refuses a number of which the column would keep digits that JSON's parser may have changed. */
function checkExact(content: unknown, decimal: string): void {
  if (typeof content !== "number" || Number.isSafeInteger(content)) return;
  const digits = decimal.replace(/(?<=\.\d*?)0+$/, "").replace(/\D/g, "").replace(/^0+/, "");
  if (digits.length <= DOUBLE_DIGITS) return;
  throw new InvalidValue(`Must be a string to have more than ${DOUBLE_DIGITS} digits`);
}

function listIssues({ issues = [] }: SchemaResult<unknown>, path: string[] = []): RowIssue[] {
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

function outputOf(result: SchemaResult<unknown>, path?: string[]): unknown {
  if (result.issues === undefined) return result.value;
  throw new InvalidValue(listIssues(result, path));
}

/** Each key of a patch is a part of the statement. */
const MAX_PATCH_KEYS = 500;
const MAX_PATCH_DEPTH = 6;

function countKeys(patch: unknown, depth = 0): number {
  if (!isPlainObject(patch)) return 0;
  if (depth === MAX_PATCH_DEPTH) return Infinity;
  return Object.values(patch).reduce<number>(
    (sum, part) => sum + 1 + countKeys(part, depth + 1),
    0,
  );
}

/** Whether a path leads to a key that a patch leaves as it is. */
function isUntouched(patch: unknown, [key, ...rest]: readonly string[]): boolean {
  if (key === undefined || !isPlainObject(patch)) return false;
  return !Object.hasOwn(patch, key) || isUntouched((patch as JsonPatch)[key], rest);
}

/** Returns the keys of a validator's output that a patch has: a default must replace no stored value. */
function pickPatched(output: unknown, patch: unknown): unknown {
  if (!isPlainObject(patch) || !isPlainObject(output)) return output;
  return Object.fromEntries(
    Object.entries(patch).map((
      [key, part],
    ) => [key, pickPatched((output as JsonPatch)[key], part)]),
  );
}

/** Returns the result for a patch, in which the keys that it lacks are not missing. */
function judgePatch(patch: unknown, result: SchemaResult<unknown>): SchemaResult<unknown> {
  if (result.issues === undefined) return { value: pickPatched(result.value, patch) };

  const issues = listIssues(result).filter(({ path }) => !isUntouched(patch, path!));
  return issues.length > 0 ? { issues } : { value: patch };
}

/** Runs a column's validator, if it has one, on its value or on each element of its list. */
function validated({ validator, kind, isPatch }: Field, content: unknown): unknown {
  if (validator === undefined) return content;
  if (kind === "json") {
    const result = runValidator(validator, content);
    return outputOf(isPatch ? judgePatch(content, result) : result);
  }
  if (!Array.isArray(content)) return content;
  return content.map((item, index) => outputOf(runValidator(validator, item), [String(index)]));
}

/** Converts the forms that values take in JSON; anything else is left for the check to refuse. */
function revive(kind: ValueKind, content: unknown): unknown {
  const element = elementOf(kind);
  if (element !== undefined && Array.isArray(content)) {
    if (element !== "json" && content.some((one) => one === null || Array.isArray(one))) {
      throw new InvalidValue("Must be a flat list without null");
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
    if (notNull) throw new InvalidValue("Must not be null");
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
    throw new InvalidValue("Must have its 64-bit integers as strings");
  }
  if (values !== undefined && ![stored].flat().every((one) => values.includes(one as string))) {
    throw new InvalidValue(`Must be one of ${values.join(", ")}`);
  }
  if (definition.isPatch && isPlainObject(stored)) {
    if (countKeys(stored) > MAX_PATCH_KEYS) throw new InvalidValue("Has too many parts");
    return markPatch(stored as JsonPatch);
  }
  return codec === undefined ? stored : codec.read(stored);
}

function isRequired(definition: ColumnDefinition): boolean {
  const { kind, notNull = false, primaryKey, makeDefault } = definition;
  const numbersItself = primaryKey && (kind === "integer" || kind === "bigint");
  return notNull && !numbersItself && definition.default === undefined && makeDefault === undefined;
}

const MAX_REPORTED = 20;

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
function validateField(
  field: Field,
  content: unknown,
): SchemaResult<unknown> | Promise<SchemaResult<unknown>> {
  const checked = attempt(field, content, validValue);
  if (field.rule === undefined || checked.issues !== undefined || checked.value === null) {
    return checked;
  }

  const finish = (result: SchemaResult<unknown>) => {
    const ruled = field.isPatch ? judgePatch(checked.value, result) : result;
    return ruled.issues
      ? ruled
      : attempt({ ...field, validator: undefined! }, ruled.value, validValue);
  };
  const result = field.rule["~standard"].validate(checked.value);
  return result instanceof Promise ? result.then(finish) : finish(result);
}

function collectRow(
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

const NOT_AN_OBJECT = { issues: [{ message: "Must be an object" }] };
const MISSING = { issues: [{ message: "Is required" }] };

function isRow(input: unknown): input is Record<string, unknown> {
  return typeof input === "object" && input !== null && !Array.isArray(input);
}

function validateRow(
  columns: ReadonlyMap<string, Field>,
  isInsert: boolean,
  input: unknown,
): RowResult<never> | Promise<RowResult<never>> {
  if (!isRow(input)) return NOT_AN_OBJECT;

  const given = new Map(Object.entries(input).filter(([, content]) => content !== undefined));
  const issues: RowIssue[] = [...given.keys()].filter((key) => !columns.has(key))
    .slice(0, MAX_REPORTED).map((key) => ({ message: "Cannot be set", path: [key] }));
  if (!isInsert && given.size === 0) issues.push({ message: "Must set at least one property" });

  const keys = [...columns.keys()].filter((key) =>
    given.has(key) || (isInsert && isRequired(columns.get(key)!))
  );
  const results = keys.map((key) =>
    given.has(key) ? validateField(columns.get(key)!, given.get(key)) : MISSING
  );
  return results.some((result) => result instanceof Promise)
    ? Promise.all(results).then((ready) => collectRow(keys, ready, issues))
    : collectRow(keys, results as SchemaResult<unknown>[], issues);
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

/** Adds a column's rule, if the rule gets the value as JSON has it. */
function describeField(field: Field, side: "input" | "output", place: string): object {
  const { rule, kind, codec, notNull } = field;
  const described = jsonSchemaOf(field, side, place);
  const isPlain = ["text", "integer", "real", "uuid"].includes(kind) && codec === undefined;
  if (rule === undefined || !isPlain) return described;

  const ruled = embedded(rule, side, `${place}/allOf/0${notNull ? "" : "/anyOf/0"}`);
  return { ...described, allOf: [notNull ? ruled : { anyOf: [ruled, { type: "null" }] }] };
}

function describeRow(
  columns: ReadonlyMap<string, Field>,
  required: readonly string[],
  side: "input" | "output",
  place = "#",
): Record<string, unknown> {
  const properties = Object.fromEntries(
    [...columns].map(([key, field]) => [key, describeField(field, side, pointerTo(key, place))]),
  );
  return { type: "object", properties, required: [...required], additionalProperties: false };
}

function pointerTo(key: string, place: string): string {
  return `${place}/properties/${
    encodeURIComponent(key.replaceAll("~", "~0").replaceAll("/", "~1"))
  }`;
}

/** A boolean default that is computed may be true. */
function formDefaultOf({ kind, default: given, makeDefault }: ColumnDefinition): unknown {
  const isComputed = makeDefault !== undefined || (typeof given === "object" && given !== null);
  return kind === "boolean" && isComputed ? true : given;
}

function createSchema(
  validate: (input: unknown) => RowResult<unknown> | Promise<RowResult<unknown>>,
  describe: (side: "input" | "output") => Record<string, unknown>,
): RowSchema<never, never> {
  const jsonSchema = { input: () => describe("input"), output: () => describe("output") };
  // Only a rule can be asynchronous, and a schema with rules has another type.
  return {
    "~standard": { version: 1, vendor: "groundwork", validate: validate as never, jsonSchema },
  };
}

function rowSchema(
  table: TableBase,
  options: RowSchemaOptions<string> & { rules?: ColumnRules<Record<string, unknown>> },
  isInsert: boolean,
): RowSchema<never, never> {
  const { omit = [], managed, rules = {} } = checkOptions(
    "a row schema",
    options,
    { omit: "strings", managed: "boolean", rules: "object" },
    guarding("omit"),
  );
  const info = infoOf(table);
  const omitted = omit.map((key) => columnOf(info, key));
  for (const column of managed ? [] : [info.options.version, info.options.softDelete]) {
    if (column && !(isInsert && isRequired(column.definition))) {
      omitted.push(columnOf(info, column.key));
    }
  }
  const columns = new Map<string, Field>(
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
  for (const [key, rule] of Object.entries(rules)) {
    const field = columns.get(columnOf(info, key).key);
    if (rule?.["~standard"] === undefined) {
      throw new DatabaseError("bad_query", `The rule for ${key} is not a Standard Schema`);
    }
    if (field !== undefined) columns.set(key, { ...field, rule });
  }

  const required = [...columns].filter(([, field]) => isInsert && isRequired(field)).map(([key]) =>
    key
  );
  const create = (fields: ReadonlyMap<string, Field>) =>
    createSchema(
      (input) => validateRow(fields, isInsert, input),
      (side) => describeRow(fields, required, side),
    );
  const withPatches = (keys: readonly string[]) =>
    create(
      new Map([...columns].map(([key, field]) => [key, { ...field, isPatch: keys.includes(key) }])),
    );

  // The reader of forms needs these to tell what an empty input means, and which text is JSON.
  const nullable = [...columns].filter(([, one]) => !one.notNull).map(([key]) => key);
  const json = [...columns]
    .filter(([, { kind, codec }]) => (elementOf(kind) ?? kind) === "json" && codec === undefined)
    .map(([key]) => key);
  const defaults = new Map(
    isInsert ? [...columns].map(([key, one]) => [key, formDefaultOf(one)]) : [],
  );
  const names = [...info.columns.keys()];
  return Object.assign(create(columns), {
    "~columns": { isUpdate: !isInsert, names, nullable, json, defaults, withPatches },
  });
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
  options?: RowSchemaOptions<K> & { rules?: undefined },
): SchemaOf<ValidRow<InferInsert<T>, NoInfer<K>>>;
/** With `rules`, each of those properties must also pass its own schema. */
export function insertSchema<T extends TableBase, K extends keyof InferInsert<T> & string = never>(
  table: T,
  options: RowSchemaOptions<K> & { rules: ColumnRules<InferInsert<T>> },
): RuledSchemaOf<ValidRow<InferInsert<T>, NoInfer<K>>>;
export function insertSchema(table: TableBase, options: object = {}): StandardSchema {
  return rowSchema(table, options, true);
}

/**
 * Like {@linkcode insertSchema}, for the values of an update: any of the properties, at least one.
 * If a form has fields for some keys of a `json()` column, an update with the result keeps the others.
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
  options?: RowSchemaOptions<K> & { rules?: undefined },
): SchemaOf<ValidRow<InferUpdate<T>, NoInfer<K>>>;
/** With `rules`, each of those properties must also pass its own schema. */
export function updateSchema<T extends TableBase, K extends keyof InferUpdate<T> & string = never>(
  table: T,
  options: RowSchemaOptions<K> & { rules: ColumnRules<InferUpdate<T>> },
): RuledSchemaOf<ValidRow<InferUpdate<T>, NoInfer<K>>>;
export function updateSchema(table: TableBase, options: object = {}): StandardSchema {
  return rowSchema(table, options, false);
}

/** Checks only a value's type, since a database may hold what an insert would refuse. */
function readValue({ kind, notNull, codec }: Field, content: unknown): unknown {
  if (content === null && notNull) throw new InvalidValue("Must not be null");
  if (content === null || codec !== undefined) return content;

  const revived = revive(kind, content);
  check(kind, revived);
  return revived;
}

/**
 * A Standard Schema of the rows that a select returns, for a response. It requires each property that
 * is not omitted, and removes all others. `array()` gives the schema of a list of them.
 *
 * @throws {DatabaseError} With code `missing_column` if `omit` names something that is not a column.
 *
 * @example
 * ```ts
 * import { selectSchema, table, text } from "@groundwork/std/orm";
 * import { assertEquals } from "@std/assert";
 *
 * const users = table("users", { name: text().notNull(), hash: text() });
 * const { validate } = selectSchema(users, { omit: ["hash"] })["~standard"];
 * assertEquals(validate({ name: "Ada", hash: "x" }), { value: { name: "Ada" } });
 * ```
 *
 * @category Tables and columns
 */
export function selectSchema<T extends TableBase, K extends keyof InferSelect<T> & string = never>(
  table: T,
  options: Pick<RowSchemaOptions<K>, "omit"> = {},
): SchemaOf<Omit<InferSelect<T>, NoInfer<K>>> & {
  array(): RowSchema<Omit<InferSelect<T>, NoInfer<K>>[], Omit<InferSelect<T>, NoInfer<K>>[]>;
} {
  const { omit = [] } = checkOptions(
    "a row schema",
    options,
    { omit: "strings" },
    guarding("omit"),
  );
  const info = infoOf(table);
  const columns = new Map([...info.columns].map(([key, { definition }]) => [key, definition]));
  for (const key of omit.map((key) => columnOf(info, key).key)) columns.delete(key);
  const keys = [...columns.keys()];

  const validate = (input: unknown): RowResult<unknown> => {
    if (!isRow(input)) return NOT_AN_OBJECT;
    const results = keys.map((key) =>
      input[key] === undefined ? MISSING : attempt(columns.get(key)!, input[key], readValue)
    );
    return collectRow(keys, results, []);
  };
  const validateAll = (input: unknown): RowResult<unknown> => {
    if (!Array.isArray(input)) return { issues: [{ message: "Must be a list" }] };
    const results = input.map(validate);
    const issues = results.flatMap((result, at) => listIssues(result, [String(at)]));
    return issues.length > 0 ? { issues } : { value: results.map((result) => outputOf(result)) };
  };
  const array = () =>
    createSchema(
      validateAll,
      (side) => ({ type: "array", items: describeRow(columns, keys, side, "#/items") }),
    );
  return { ...createSchema(validate, (side) => describeRow(columns, keys, side)), array };
}
