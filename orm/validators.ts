import { checkOptions } from "../_internal/options.ts";
import type { JsonSchemaSource } from "../_internal/standard_schema.ts";
import { columnOf, fit } from "./_assignments.ts";
import { check, elementOf } from "./_encode.ts";
import { guarding } from "./_options.ts";
import { checkPortable } from "./_portable_values.ts";
import { MOMENTS, writeInstant } from "./_times.ts";
import type { ColumnDefinition } from "./column.ts";
import type { ValueKind } from "./dialect.ts";
import { DatabaseError } from "./errors.ts";
import type { Sql } from "./sql.ts";
import { type InferInsert, type InferUpdate, infoOf, type TableBase } from "./table.ts";

/** One thing that is wrong with a row. */
export interface RowIssue {
  /** The reason. */
  readonly message: string;
  /** The property, unless it concerns the row as a whole. */
  readonly path?: readonly string[];
}

/** A valid row, or what is wrong with the input. */
export type RowResult<Row> = { readonly value: Row; readonly issues?: undefined } | {
  readonly issues: readonly RowIssue[];
};

/** A synchronous validator of rows, in the shape of Standard Schema 1. */
export interface RowSchema<Row> {
  /** The properties that the standard prescribes. */
  readonly "~standard": {
    readonly version: 1;
    readonly vendor: "groundwork";
    readonly validate: (input: unknown) => RowResult<Row>;
    readonly jsonSchema?: JsonSchemaSource;
    readonly types?: { readonly input: unknown; readonly output: Row };
  };
}

/** Options of {@linkcode insertSchema} and {@linkcode updateSchema}. */
export interface RowSchemaOptions<K extends string> {
  /** Properties that the input must not have, since the program sets them: a key, an owner, a role. */
  omit?: readonly K[];
  /** Whether the input may set the table's `version` and `softDelete` columns; `false` by default. */
  managed?: boolean;
}

/** A validated row: values only, without the omitted properties. */
export type ValidRow<Row, K extends string> = {
  [P in keyof Row as Exclude<P, K>]: Exclude<Row[P], Sql>;
};

/** Converts the forms that values take in JSON; anything else is left for the check to refuse. */
function revive(kind: ValueKind, content: unknown): unknown {
  const element = elementOf(kind);
  if (element !== undefined && Array.isArray(content)) {
    if (element !== "json" && content.some((one) => one === null || Array.isArray(one))) {
      throw new DatabaseError("bad_value", "Must be a flat list without null");
    }
    return content.map((one) => revive(element, one));
  }
  if (typeof content === "number" && (kind === "bigint" || kind === "numeric")) {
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
  const stored = fit(revived, definition);
  checkPortable(kind, check(kind, stored), definition.databaseType);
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

const MAX_UNKNOWN_REPORTED = 20;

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
    .slice(0, MAX_UNKNOWN_REPORTED).map((key) => ({ message: "Cannot be set", path: [key] }));
  if (!isInsert && given.size === 0) issues.push({ message: "Must set at least one property" });
  for (const [key, definition] of columns) {
    try {
      if (given.has(key)) given.set(key, validValue(definition, given.get(key)));
      else if (isInsert && isRequired(definition)) {
        issues.push({ message: "Is required", path: [key] });
      }
    } catch (error) {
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
  real: { type: "number" },
  boolean: { type: "boolean" },
  uuid: { type: "string", format: "uuid" },
  date: { type: "string", format: "date" },
  blob: { type: "string", contentEncoding: "base64" },
};

function jsonSchemaOf(definition: ColumnDefinition): object {
  const { kind, notNull, values, length, codec } = definition;
  if (kind === "json" || kind === "dynamic" || codec !== undefined) return {};
  const element = elementOf(kind);
  const form = element === undefined
    ? {
      ...JSON_FORMS[kind] ?? { type: "string" },
      ...MOMENTS.includes(kind) && { format: "date-time" },
      ...values && { enum: notNull ? values : [...values, null] },
      ...length && { maxLength: length },
    }
    : { type: "array", items: jsonSchemaOf({ ...definition, kind: element, notNull: true }) };
  return notNull ? form : { ...form, type: [form.type, "null"] };
}

function rowSchema(
  table: TableBase,
  options: RowSchemaOptions<string>,
  isInsert: boolean,
): RowSchema<never> {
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
      .map(({ key, definition }) => [key, definition]),
  );
  const validate = (input: unknown) => validateRow(columns, isInsert, input);
  const source = () => ({
    type: "object",
    properties: Object.fromEntries([...columns].map(([key, one]) => [key, jsonSchemaOf(one)])),
    required: [...columns].filter(([, one]) => isInsert && isRequired(one)).map(([key]) => key),
    additionalProperties: false,
  });
  const jsonSchema = { input: source, output: source };
  return { "~standard": { version: 1, vendor: "groundwork", validate, jsonSchema } };
}

/**
 * A [Standard Schema](https://standardschema.dev) of the rows that an insert takes. It refuses unknown
 * properties, and converts from JSON: ISO 8601 to `Date`, digits to `bigint`, Base64 to bytes.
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
 */
export function insertSchema<T extends TableBase, K extends keyof InferInsert<T> & string = never>(
  table: T,
  options: RowSchemaOptions<K> = {},
): RowSchema<ValidRow<InferInsert<T>, NoInfer<K>>> {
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
 */
export function updateSchema<T extends TableBase, K extends keyof InferUpdate<T> & string = never>(
  table: T,
  options: RowSchemaOptions<K> = {},
): RowSchema<ValidRow<InferUpdate<T>, NoInfer<K>>> {
  return rowSchema(table, options, false);
}
