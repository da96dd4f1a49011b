import { checkOptions } from "../_internal/options.ts";
import type { StandardSchema } from "../_internal/standard_schema.ts";
import { guarding } from "./base/options.ts";
import type { ColumnDefinition } from "./column.ts";
import { DatabaseError } from "./errors.ts";
import type { Sql } from "./sql.ts";
import { columnOf, referringKeysOf } from "./statements/assignments.ts";
import {
  type InferInsert,
  type InferSelect,
  type InferUpdate,
  infoOf,
  type TableBase,
} from "./table.ts";
import { listIssues, outputOf, validateSelected } from "./validation/field_values.ts";
import { describeRow } from "./validation/json_schemas.ts";
import {
  collectRow,
  type FormEdits,
  isRequired,
  isRow,
  MISSING,
  NOT_AN_OBJECT,
  validateRow,
} from "./validation/rows.ts";
import type { Field, RowIssue, RowResult, RowSchema } from "./validation/types.ts";
import { elementOf } from "./values/encode.ts";

export type { RowIssue, RowResult, RowSchema };

/**
 * Options of {@linkcode insertSchema} and {@linkcode updateSchema}.
 *
 * @category Tables and columns
 */
export interface RowSchemaOptions<K extends string, Rules = undefined> {
  /**
   * Properties that the input must not have, since the program sets them: a key, an owner, a role.
   *
   * @default {none}
   */
  omit?: readonly K[];
  /** Whether the input may set the table's `version` and `softDelete` columns; `false` by default. */
  managed?: boolean;
  /**
   * Schemas that some properties must also pass; see {@linkcode ColumnRules}.
   *
   * @default {none}
   */
  rules?: Rules;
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
  options: RowSchemaOptions<string, ColumnRules<Record<string, unknown>>>,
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
  const create = (edits?: FormEdits) =>
    createSchema(
      (input) => validateRow(columns, isInsert, input, edits),
      (side) => describeRow(columns, required, side),
    );

  // The reader of forms needs these to tell what an empty input means, and which text is JSON.
  const nullable = [...columns].filter(([, one]) => !one.notNull).map(([key]) => key);
  const json = new Map(
    [...columns]
      .filter(([, { kind, codec }]) => (elementOf(kind) ?? kind) === "json" && codec === undefined)
      .map(([key, { kind, validator, rule }]) => [key, kind === "json" ? validator ?? rule : rule]),
  );
  const days = [...columns].filter(([, { kind }]) => kind === "date").map(([key]) => key);
  const defaults = new Map(
    isInsert ? [...columns].map(([key, one]) => [key, formDefaultOf(one)]) : [],
  );
  const names = [...info.columns.keys()];
  return Object.assign(create(), {
    "~columns": { isUpdate: !isInsert, names, nullable, json, days, defaults, withEdits: create },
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
 * assertEquals(validate({}), { issues: [{ message: "is required", path: ["name"] }] });
 * ```
 *
 * @category Tables and columns
 */
export function insertSchema<T extends TableBase, K extends keyof InferInsert<T> & string = never>(
  table: T,
  options?: RowSchemaOptions<K>,
): SchemaOf<ValidRow<InferInsert<T>, NoInfer<K>>>;
/** With `rules`, each of those properties must also pass its own schema. */
export function insertSchema<T extends TableBase, K extends keyof InferInsert<T> & string = never>(
  table: T,
  options: RowSchemaOptions<K, ColumnRules<InferInsert<T>>>,
): RuledSchemaOf<ValidRow<InferInsert<T>, NoInfer<K>>>;
export function insertSchema(table: TableBase, options: object = {}): StandardSchema {
  return rowSchema(table, options, true);
}

/**
 * Like {@linkcode insertSchema}, for the values of an update: any of the properties, at least one.
 * If a form has fields for some parts of a `json()` column, an update with the result keeps the others,
 * and checks the whole value that it stores.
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
  options?: RowSchemaOptions<K>,
): SchemaOf<ValidRow<InferUpdate<T>, NoInfer<K>>>;
/** With `rules`, each of those properties must also pass its own schema. */
export function updateSchema<T extends TableBase, K extends keyof InferUpdate<T> & string = never>(
  table: T,
  options: RowSchemaOptions<K, ColumnRules<InferUpdate<T>>>,
): RuledSchemaOf<ValidRow<InferUpdate<T>, NoInfer<K>>>;
export function updateSchema(table: TableBase, options: object = {}): StandardSchema {
  return rowSchema(table, options, false);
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
      input[key] === undefined ? MISSING : validateSelected(columns.get(key)!, input[key])
    );
    return collectRow(keys, results, []);
  };
  const validateAll = (input: unknown): RowResult<unknown> => {
    if (!Array.isArray(input)) return { issues: [{ message: "must be a list" }] };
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
