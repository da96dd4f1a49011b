/** Strict reading of a request's JSON and parameters: a name that nothing has read is an error. */
import {
  isContainer,
  isIntegerText,
  JsonNumber,
  parseExact,
  stringifyExact,
} from "../_exact_json.ts";
import { isRounded } from "../_longs.ts";
import { SearchError } from "../errors.ts";
import { classOf, remarkOn } from "./_classes.ts";
import { Failure, illegal } from "./_failure.ts";
import type { FieldValue, QueryValue } from "../schema.ts";

export type Json = Record<string, unknown>;

const MAX_JSON_DEPTH = 200;
const UNITS_MS: Readonly<Record<string, number>> = {
  nanos: 1e-6,
  micros: 1e-3,
  ms: 1,
  s: 1e3,
  m: 6e4,
  h: 36e5,
  d: 864e5,
  w: 6048e5,
};

export function isObject(value: unknown): value is Json {
  return isContainer(value) && !Array.isArray(value);
}

export function isValue(value: unknown): value is QueryValue {
  return typeof value === "string" || typeof value === "number" || typeof value === "boolean" ||
    value instanceof JsonNumber;
}

/** For where the spelling of a number does not matter. An integer beyond 2^53 becomes its digits. */
export function plainValue(value: QueryValue): FieldValue {
  if (typeof value !== "object" && typeof value !== "bigint") return value;
  return isRounded(Number(value)) && isIntegerText(`${value}`) ? `${value}` : Number(value);
}

/** An object whose keys come from a request, where `__proto__` is a name like any other. */
export function dictionary<Value>(entries: Iterable<[string, Value]> = []): Record<string, Value> {
  const object = Object.create(null);
  for (const [name, value] of entries) object[name] = value;
  return object;
}

/** Looks up a name from a request in a table. */
export function own<Value>(
  table: Readonly<Record<string, Value>>,
  name: string,
): Value | undefined {
  return Object.hasOwn(table, name) ? table[name] : undefined;
}

/** Merges objects into a new one, level by level. Other values of the second replace the first's. */
export function merged(first: Json, second: Json): Json {
  const result = dictionary(Object.entries(first));
  for (const [name, value] of Object.entries(second)) {
    const old = result[name];
    result[name] = isObject(old) && isObject(value) ? merged(old, value) : value;
  }
  return { ...result };
}

function isTooDeep(value: unknown, depth: number): boolean {
  if (!isContainer(value)) return false;
  return depth > MAX_JSON_DEPTH || Object.values(value).some((one) => isTooDeep(one, depth + 1));
}

/** Parses an object, and bounds its depth so that recursion over it is safe. */
export function parseObject(text: string): Json {
  let value: unknown, reason = "the body is not a JSON object";
  try {
    value = parseExact(text);
  } catch (error) {
    if (error instanceof SearchError) throw error;
    reason = (error as Error).message;
  }
  if (text.length > 2 * MAX_JSON_DEPTH && isTooDeep(value, 0)) {
    reason = `the JSON is nested more than ${MAX_JSON_DEPTH} levels deep`;
  } else if (isObject(value)) return value;
  throw new Failure(400, "x_content_parse_exception", reason);
}

/** Reads a time such as `30s`. */
export function durationMs(text: string, name: string): number {
  if (text === "0" || text === "-1") return Number(text);
  const [, count, unit = ""] = /^([+-]?\d+(?:\.\d+)?)\s*([a-z]+)$/.exec(text) ?? [];
  const unitMs = own(UNITS_MS, unit);
  if (unitMs !== undefined) return Number(count) * unitMs;
  throw illegal(`failed to parse [${name}] with value [${text}] as a time value, such as 30s`);
}

/** Reads the members of an object. As in Elasticsearch, numbers and booleans may be strings. */
export class Reader {
  readonly json: Json;
  /** The key under which `_classes.ts` lists the names that nothing reads. Default: the owner. */
  part: string;
  readonly #read = new Set<string>();

  /** `owner` names the object in messages, and `errorType` is the type of its errors. */
  constructor(readonly owner: string, value: unknown, readonly errorType = "parsing_exception") {
    if (!isObject(value)) throw this.error("must be an object");
    this.json = value;
    this.part = owner;
  }

  error(reason: string): Failure {
    return new Failure(400, this.errorType, `[${this.owner}] ${reason}`);
  }

  missing(name: string): never {
    throw this.error(`requires [${name}]`);
  }

  #expected(name: string, what: string): never {
    const given = stringifyExact(this.json[name]).slice(0, 60);
    throw this.error(`[${name}] must be ${what}, not ${given}`);
  }

  any(name: string): unknown {
    const value = own(this.json, name);
    if (value !== undefined) this.#read.add(name);
    return value ?? undefined;
  }

  /** Accepts members that tune Elasticsearch's execution and do not change results. */
  ignore(...names: string[]): void {
    for (const name of names) this.any(name);
  }

  value(name: string): QueryValue | undefined {
    const value = this.any(name);
    return value === undefined || isValue(value) ? value : this.#expected(name, "a single value");
  }

  string(name: string): string | undefined {
    return this.value(name)?.toString();
  }

  number(name: string): number | undefined {
    const value = this.value(name);
    if (value === undefined) return undefined;
    const isNumber = value !== "" && typeof value !== "boolean" && Number.isFinite(Number(value));
    return isNumber ? Number(value) : this.#expected(name, "a number");
  }

  integer(name: string, least = 0): number | undefined {
    const value = this.number(name);
    if (value === undefined || (Number.isInteger(value) && value >= least)) return value;
    this.#expected(name, `an integer of at least ${least}`);
  }

  /** A parameter without a value, as in `?pretty`, is true. */
  boolean(name: string): boolean | undefined {
    const value = this.string(name);
    if (value === undefined) return undefined;
    if (value === "true" || value === "" || value === "false") return value !== "false";
    this.#expected(name, "true or false");
  }

  choice<const Choice extends string>(name: string, ...choices: Choice[]): Choice | undefined {
    const value = this.string(name)?.toLowerCase() as Choice | undefined;
    if (value === undefined || choices.includes(value)) return value;
    if (choices.length > 1) this.#expected(name, `one of ${choices.filter(Boolean).join(", ")}`);
    throw this.error(`does not support [${name}] with the value [${value}]`);
  }

  duration(name: string): number | undefined {
    const text = this.string(name);
    return text === undefined ? undefined : durationMs(text, name);
  }

  /** A list, or one item that stands for a list. */
  list(name: string): unknown[] | undefined {
    const value = this.any(name);
    return value === undefined || Array.isArray(value) ? value : [value];
  }

  array(name: string): unknown[] | undefined {
    const value = this.any(name);
    return value === undefined || Array.isArray(value) ? value : this.#expected(name, "an array");
  }

  values(name: string): QueryValue[] | undefined {
    const values = this.list(name);
    if (values === undefined || values.every(isValue)) return values;
    this.#expected(name, "a list of single values");
  }

  strings(name: string): string[] | undefined {
    return this.values(name)?.map(String);
  }

  /** A parameter with commas between its items. */
  commas(name: string): string[] | undefined {
    return this.strings(name)?.flatMap((item) => item.split(",")).filter(Boolean);
  }

  object(name: string): Json | undefined {
    const value = this.any(name);
    return value === undefined || isObject(value) ? value : this.#expected(name, "an object");
  }

  /** Reads an inner object completely, if it is there. */
  inner<Result>(name: string, read: (inner: Reader) => Result): Result | undefined {
    const value = this.object(name);
    return value && readAll(name, value, read, this.errorType);
  }

  /** The names that nothing has read yet. */
  unread(): string[] {
    return Object.keys(this.json).filter((name) =>
      !this.#read.has(name) && this.json[name] !== undefined
    );
  }

  /** Reads the one member that is left, such as the field of a query. */
  only(what: string): [name: string, value: unknown] {
    const all = this.unread();
    const names = all.length === 1
      ? all
      : all.filter((name) => !classOf(this.part, name, this.json[name]));
    if (names.length === 1) return [names[0]!, this.any(names[0]!)];
    const found = names.length === 0 ? "none" : `[${names.slice(0, 5).join("], [")}]`;
    throw this.error(`requires exactly one ${what}, but has ${found}`);
  }

  finish(): void {
    for (const name of this.unread()) {
      const value = this.json[name];
      if (classOf(this.part, name, value) === "tuning") continue;
      throw this.error(`does not support [${name}]: ${remarkOn(this.part, name, value)}`);
    }
  }
}

/** Reads an object, and refuses the members that `read` has left. */
export function readAll<Result>(
  owner: string,
  value: unknown,
  read: (reader: Reader) => Result,
  errorType?: string,
): Result {
  const reader = new Reader(owner, value, errorType), result = read(reader);
  reader.finish();
  return result;
}
