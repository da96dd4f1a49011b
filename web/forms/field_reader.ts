/** Reads the fields of a form or a query, or parameters or headers, as a schema takes them. */
import { mayHaveLongInteger } from "../../_internal/exact_integer.ts";
import { isRecord } from "../../_internal/records.ts";
import type { SchemaIssue, SchemaResult, StandardSchema } from "../../_internal/standard_schema.ts";
import { jsonSchemaOf } from "../validation/json_schema_of.ts";
import { HttpError } from "../http_error.ts";
import { SchemaTree } from "./libraries/schema_tree.ts";
import type { Field } from "../request/body_readers.ts";
import { withoutMember } from "./_checked_defaults.ts";
import { jsonSchemaInputs } from "./_json_schema_shape.ts";
import { mayTakeDateOrBigInt, withDatesAndBigInts } from "./_json_texts.ts";
import { libraryInputs } from "./_library_shape.ts";
import { fitIntegers } from "./long_integers.ts";
import { Reading, type ReadingOptions } from "./_reading.ts";
import { ANY, has, type Input, inputsAt, lazyShape, type Shape } from "./_shape.ts";
import { EXACT_VALUES } from "./exact_values.ts";
import { FieldNode, keysOf, SHOWN_FIELDS } from "./field_names.ts";

const POSITION = /\[\d+\]$/;

/** The ORM's schemas say this of their columns, since JSON Schema cannot. */
interface RowSchema {
  readonly "~columns"?: {
    /** Whether an absent property keeps its stored value. */
    readonly isUpdate: boolean;
    readonly nullable: readonly string[];
    readonly json: readonly string[];
    /** The defaults of an insert, by column. */
    readonly defaults: ReadonlyMap<string, unknown>;
  };
}

/** The fields of one request. */
export interface ReadFields {
  readonly value: Record<string, unknown>;
  /** The fields that have no value to give to the schema. */
  readonly issues: readonly SchemaIssue[];
  /** Removes from the schema's output the boxes that the form lacks and a default has checked. */
  withoutUnsent(output: unknown): unknown;
  /** The shape by which the fields were read. */
  readonly shape: Shape;
  /** Returns the keys under which a part of the value was sent. Rows may have other numbers there. */
  sentKeys(path: readonly string[]): string[];
}

function inputsOf(schema: StandardSchema): readonly Input[] {
  const tree = SchemaTree.of(schema);
  if (tree !== undefined) return libraryInputs(tree, schema["~standard"].vendor)(schema);

  let described;
  try {
    described = jsonSchemaOf(schema, "input");
  } catch {
    // The library cannot describe this schema, so it gets the fields as they came.
  }
  return described === undefined ? ANY : jsonSchemaInputs(described, described);
}

/** The JSON Schema of a JSON column, or of one with a codec, takes anything and so says too little. */
function withColumns(input: Input, columns: RowSchema["~columns"]): Input {
  if (input.type !== "object" || columns === undefined) return input;
  const { nullable, json, defaults } = columns;

  const members = new Map(input.members);
  for (const name of nullable) {
    if (has(members.get(name)!(), "any")) members.set(name, () => [...ANY, { type: "null" }]);
  }
  for (const name of json) {
    const shape = members.get(name)!;
    members.set(name, lazyShape(() => [...shape(), { type: "json" }]));
  }
  return { ...input, members, defaultOf: (name) => defaults.get(name) };
}

function sentKeys(root: FieldNode, path: readonly string[]): string[] {
  let node: FieldNode | undefined = root;
  return path.flatMap((step) => {
    const key = node?.itemKeys?.[Number(step)] ?? step;
    node = node?.children?.get(key);
    return keysOf(key);
  });
}

function ambiguousRows(name: string): HttpError {
  const numbered = name.replace(/\[\](?!$)/g, "[0]");
  return new HttpError(
    400,
    `Cannot tell which of the rows "${name}" belongs to: number them, as in "${numbered}"`,
  );
}

/** Returns the names and values that the typed client has sent as {@linkcode EXACT_VALUES}. */
function readExact(fields: readonly Field[], omitEmpty: boolean): [string, unknown][] {
  const text = fields.find(([name]) => name === EXACT_VALUES)?.[1];
  if (text === undefined) return [];

  let values: unknown;
  try {
    values = JSON.parse(String(text));
  } catch {
    // This is reported below.
  }
  const isAllowed = (value: unknown) =>
    typeof value === "string" || typeof value === "object" && Object.keys(value ?? {}).length === 0;
  if (!isRecord(values) || !Object.values(values).every(isAllowed)) {
    throw new HttpError(400, `The field "${EXACT_VALUES}" is malformed`);
  }
  return Object.entries(values).filter(([, value]) => !omitEmpty || value !== "");
}

/** Numbers the repeated fields of each list that has an exact item. A `null` has no field. */
function numberItems(fields: readonly Field[], exact: [string, unknown][]): readonly Field[] {
  if (exact.length === 0) return fields;

  const values = new Map(exact);
  const items = exact.filter(([name]) => POSITION.test(name));
  const positions = new Map(items.map(([name]) => [name.replace(POSITION, ""), 0]));
  return fields.map(([name, value]) => {
    let position = positions.get(name);
    if (position === undefined) return [name, value];

    while (values.get(`${name}[${position}]`) === null) position++;
    positions.set(name, position + 1);
    return [`${name}[${position}]`, value];
  });
}

/** The reader for one validator. A function gets the names and values as they came. */
export class FieldReader {
  readonly #shape: Shape;
  readonly #isUpdate: boolean;
  readonly #isSchema: boolean;
  #takesDateOrBigInt: boolean | undefined;

  constructor(validator: object) {
    const columns = (validator as RowSchema)["~columns"];
    this.#isUpdate = columns?.isUpdate ?? false;
    this.#isSchema = "~standard" in validator;
    this.#shape = lazyShape(() =>
      "~standard" in validator
        ? inputsOf(validator as StandardSchema).map((input) => withColumns(input, columns))
        : ANY
    );
  }

  async read(fields: readonly Field[], options: ReadingOptions): Promise<ReadFields> {
    // These hidden fields are meant for the framework, unless the schema asks for them.
    const isOurs = (name: string) => has(this.#shape(), "object") && !this.#declares(name);
    const readsExact = this.#isSchema && !this.#declares(EXACT_VALUES);
    const exact = readsExact ? readExact(fields, options.omitEmpty) : [];
    const root = FieldNode.of(
      numberItems(fields, exact),
      (name) => this.#split(name),
      isOurs(SHOWN_FIELDS),
      this.#shape,
      exact,
    );
    if (!this.#declares(EXACT_VALUES)) root.children!.delete(EXACT_VALUES);
    // This is not an issue for `onInvalid`, whose page would show the field in a guessed row.
    if (root.ambiguousName !== undefined) throw ambiguousRows(root.ambiguousName);
    if (isOurs("_method")) root.children!.delete("_method");

    const reading = new Reading(options);
    const value = reading.root(this.#shape(), root, this.#isUpdate);
    for (const upload of reading.uploads) await upload();
    return {
      value,
      issues: reading.issues,
      withoutUnsent: (output) => reading.unchanged.reduce(withoutMember, output),
      shape: this.#shape,
      sentKeys: (path) => sentKeys(root, path),
    };
  }

  /** Gives each integer beyond 2^53 in a JSON body the type that the schema takes. */
  readJson(value: unknown): SchemaResult<unknown> {
    if (!mayHaveLongInteger(value)) return { value };

    const fitted = fitIntegers(value, this.#shape());
    return fitted.issue === undefined ? { value: fitted.value } : { issues: [fitted.issue] };
  }

  /** Returns a JSON body with the dates and `bigint`s that the schema takes in place of their text. */
  reviveJson(value: unknown): unknown {
    this.#takesDateOrBigInt ??= mayTakeDateOrBigInt(this.#shape());
    return this.#takesDateOrBigInt ? withDatesAndBigInts(value, this.#shape()) : value;
  }

  /** Splits a header or a parameter of the path at its commas where the schema takes only a list. */
  splitLists(fields: readonly Field[]): Field[] {
    return fields.flatMap(([name, value]): Field[] => {
      if (typeof value !== "string" || !value.includes(",")) return [[name, value]];

      const inputs = inputsAt(this.#shape(), [name]);
      if (!has(inputs, "array") || has(inputs, "text")) return [[name, value]];
      return value.split(",").map((item) => [name, item.trim()]);
    });
  }

  /** Whether the schema declares a field, or takes fields of any name. */
  takes(name: string): boolean {
    const key = this.#split(name)[0]!;
    return this.#shape().some((input) =>
      input.type !== "object" || input.members.has(key) || input.rest !== undefined
    );
  }

  #declares(name: string): boolean {
    return this.#shape().some((input) => input.type === "object" && input.members.has(name));
  }

  /** A name stays whole if the schema has it so, or has no list or object for its first key. */
  #split(name: string): string[] {
    const keys = keysOf(name);
    if (keys.length === 1 || this.#declares(name)) return [name];

    const isNested = this.#shape().some((input) => {
      if (input.type !== "object") return false;
      const declared = input.members.get(keys[0]!)?.();
      const inputs = declared ?? input.rest?.() ?? [];
      return has(inputs, "object") || has(inputs, "array") || has(declared ?? [], "any");
    });
    return isNested ? keys : [name];
  }
}
