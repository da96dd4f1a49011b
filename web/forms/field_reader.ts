/** Reads the fields of a form or a query, or parameters or headers, as a schema takes them. */
import { mayHaveLongInteger } from "../../_internal/exact_integer.ts";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { isPlainObject, isRecord } from "../../_internal/records.ts";
import {
  describePath,
  type SchemaIssue,
  type SchemaResult,
  type StandardSchema,
} from "../../_internal/standard_schema.ts";
import type { TimeZone } from "../../_internal/time_zone.ts";
import { findInputs } from "../validation/schema_inputs.ts";
import { HttpError } from "../http_error.ts";
import type { Field } from "../request/body_readers.ts";
import { mayTakeDateOrBigInt, withDatesAndBigInts } from "./_json_texts.ts";
import { fitIntegers } from "./long_integers.ts";
import { Reading, type ReadingOptions } from "./_reading.ts";
import {
  ANY,
  has,
  type Input,
  inputsAt,
  lazyShape,
  type Shape,
} from "../validation/input_shape.ts";
import { EXACT_VALUES } from "./exact_values.ts";
import { FieldNode, keysOf, SHOWN_FIELDS } from "./field_names.ts";

const POSITION = /\[\d+\]$/;

/** The most names whose keys a reader remembers, and the longest. */
const MAX_REMEMBERED_NAMES = 1_000;
const MAX_REMEMBERED_LENGTH = 100;

/** The ORM's schemas say this of their columns, since JSON Schema cannot. */
interface RowSchema {
  readonly "~columns"?: {
    /** Whether an absent property keeps its stored value. */
    readonly isUpdate: boolean;
    /** All of the table's properties, also the omitted ones. */
    readonly names: readonly string[];
    readonly nullable: readonly string[];
    /** The JSON columns, each with the schema of its value if it has one. */
    readonly json: ReadonlyMap<string, StandardSchema | undefined>;
    readonly days: readonly string[];
    /** The defaults of an insert, by column. */
    readonly defaults: ReadonlyMap<string, unknown>;
    /** Returns the schema for an update that has only some parts of some columns, and keeps others. */
    withEdits(edits: { patched: readonly string[]; kept: readonly string[] }): StandardSchema;
  };
}

/** The fields of one request. */
export interface ReadFields {
  readonly value: Record<string, unknown>;
  /** The fields that have no value to give to the schema. */
  readonly issues: readonly SchemaIssue[];
  /** The schema that checks this value, if it is not the route's own. */
  readonly schema: StandardSchema | undefined;
  /** Removes the empty optional texts that the schema has refused, and returns whether there were any. */
  omitRefused(issues: readonly SchemaIssue[]): boolean;
  /** Removes from the schema's output the defaults of a partial object that the form lacks. */
  withoutUnsent(output: unknown): unknown;
  /** The shape by which the fields were read. */
  readonly shape: Shape;
  /** Returns the keys under which a part of the value was sent. Rows may have other numbers there. */
  sentKeys(path: readonly string[]): string[];
}

/** Removes a member from a schema's output. A frozen part is copied, and any other is changed. */
function withoutMember(value: unknown, path: readonly (string | number)[]): unknown {
  const [key, ...rest] = path;
  if (!(Array.isArray(value) || isPlainObject(value)) || !Object.hasOwn(value, key!)) return value;

  const copy = () => Array.isArray(value) ? [...value] : { ...value };
  const members = (Object.isFrozen(value) ? copy() : value) as Record<string, unknown>;
  if (rest.length === 0) delete members[key!];
  else members[key!] = withoutMember(members[key!], rest);
  return members;
}

function omitRefused({ emptied }: Reading, issues: readonly SchemaIssue[]): boolean {
  const paths = new Set(issues.map(({ path }) => describePath(path)));
  const refused = emptied.filter(({ path }) => paths.has(describePath(path)));
  for (const { holder, path } of refused) delete holder[path.at(-1)!];
  return refused.length > 0;
}

/** The JSON Schema of a JSON column, or of one with a codec, takes anything and so says too little. */
function withColumns(input: Input, columns: RowSchema["~columns"]): Input {
  if (input.type !== "object" || columns === undefined) return input;
  const { nullable, json, days, defaults } = columns;

  const members = new Map(input.members);
  for (const name of nullable) {
    if (has(members.get(name)!(), "any")) members.set(name, () => [...ANY, { type: "null" }]);
  }
  for (const [name, schema] of json) {
    const described = members.get(name)!();
    // JSON Schema lacks a column's rule, and a validator that cannot describe itself.
    const isUnknown = schema !== undefined && has(described, "any");
    const nulls = described.filter(({ type }) => type === "null");
    const inputs = isUnknown ? [...findInputs(schema), ...nulls] : described;
    members.set(name, lazyShape(() => [...inputs, { type: "json" }]));
  }
  for (const name of days) {
    const shape = members.get(name)!;
    members.set(name, lazyShape(() => [...shape(), { type: "day" }]));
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
  readonly #columns: RowSchema["~columns"];
  readonly #keys = new Map<string, readonly string[]>();
  readonly #isSchema: boolean;
  /** Whether a text of a JSON body may change, by whether the request has a time zone. */
  readonly #changesTexts = new Map<boolean, boolean>();

  constructor(validator: object) {
    const columns = (validator as RowSchema)["~columns"];
    this.#columns = columns;
    this.#isSchema = "~standard" in validator;
    this.#shape = lazyShape(() =>
      "~standard" in validator
        ? findInputs(validator as StandardSchema).map((input) => withColumns(input, columns))
        : ANY
    );
  }

  async read(fields: readonly Field[], options: ReadingOptions): Promise<ReadFields> {
    // These hidden fields are meant for the framework, unless the schema asks for them.
    const isOurs = (name: string) => this.#isSchema && !this.#declares(name);
    const readsExact = this.#isSchema && !this.#declares(EXACT_VALUES);
    const exact = readsExact ? readExact(fields, options.omitEmpty) : [];
    const boxes = this.#isSchema ? options.checkboxes ?? [] : [];
    const root = FieldNode.of(
      [...numberItems(fields, exact), ...boxes.map((name): Field => [SHOWN_FIELDS, name])],
      (name) => this.#split(name),
      isOurs(SHOWN_FIELDS),
      this.#shape,
      exact,
    );
    if (!this.#declares(EXACT_VALUES)) root.children!.delete(EXACT_VALUES);
    // This is not an issue for `onInvalid`, whose page would show the field in a guessed row.
    if (root.ambiguousName !== undefined) throw ambiguousRows(root.ambiguousName);
    if (isOurs("_method")) root.children!.delete("_method");
    // A form also sends its buttons, and the fields of captchas and other middleware.
    for (const name of options.isForm && this.#columns ? root.children!.keys() : []) {
      if (!this.#columns!.names.includes(keysOf(name)[0]!)) root.children!.delete(name);
    }

    const reading = new Reading(options);
    const value = reading.root(this.#shape(), root, this.#columns?.isUpdate ?? false);
    for (const upload of reading.uploads) await upload();
    const isEdited = reading.patched.length + reading.kept.length > 0;
    return {
      value,
      issues: reading.issues,
      schema: isEdited ? this.#columns!.withEdits(reading) : undefined,
      omitRefused: (issues) => omitRefused(reading, issues),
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
  reviveJson(value: unknown, zone: TimeZone | undefined): unknown {
    const hasZone = zone !== undefined;
    const search = () => mayTakeDateOrBigInt(this.#shape(), hasZone);
    const changesTexts = getOrInsert(this.#changesTexts, hasZone, search);
    return changesTexts ? withDatesAndBigInts(value, this.#shape(), zone) : value;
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

  #split(name: string): readonly string[] {
    const remembered = this.#keys.get(name);
    if (remembered !== undefined) return remembered;

    const keys = this.#findKeys(name);
    if (this.#keys.size === MAX_REMEMBERED_NAMES) this.#keys.clear();
    // A name may be a slice of the body, which the copy does not keep alive.
    if (name.length <= MAX_REMEMBERED_LENGTH) {
      this.#keys.set(...structuredClone([name, keys] as const));
    }
    return keys;
  }

  /** A name stays whole if the schema has it so, or has no list or object for its first key. */
  #findKeys(name: string): string[] {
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
