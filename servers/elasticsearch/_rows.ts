/** Takes a document apart into the values of each field, and finds the fields that the schema lacks. */
import { callSafely } from "../../_internal/call_safely.ts";
import { dateParser } from "./_dates.ts";
import {
  describeJson,
  isContainer,
  isIntegerText,
  JsonNumber,
  losesDigits,
  parseExact,
} from "./_exact_json.ts";
import { isRounded, type Long, longBounds } from "./_longs.ts";
import {
  type FieldEntry,
  flatten,
  isObjectType,
  type MappedField,
  type Mapping,
} from "./_mapping.ts";
import { isNumeric, toIndexed } from "./_values.ts";
import { SearchError } from "./errors.ts";
import { isCoordinates } from "./fields/geo.ts";
import { isComponent, packVector, readVector } from "./fields/vectors.ts";
import type { SearchIndexOptions, SearchLimits } from "./options.ts";
import type { Field } from "./schema.ts";
import type { Row } from "./storage/segment_buffer.ts";

const DATE_START = /^\d{4}-\d\d-\d\d/;
const MAX_ARRAY_DEPTH = 100;
const MAX_LONG_LENGTH = "-9223372036854775808".length;
/** Thrown to start again from a document with exact numbers, which few need and which is slower to parse. */
const NEEDS_DIGITS = Symbol("needs digits");

export interface RowOptions extends Pick<SearchIndexOptions, "dynamicField"> {
  readonly limits: SearchLimits;
}

function invalid(reason: string, options?: ErrorOptions): SearchError {
  return new SearchError("invalid_document", `Cannot index the document: ${reason}`, options);
}

function isObject(value: unknown): value is Record<string, unknown> {
  return isContainer(value) && !Array.isArray(value);
}

/** Tells whether a number, as it is written, is an integer that a `long` holds. */
export function isLongText(digits: string): boolean {
  const [least, most] = longBounds(false);
  return digits.length <= MAX_LONG_LENGTH && isIntegerText(digits) && BigInt(digits) >= least &&
    BigInt(digits) <= most;
}

function usualField(value: unknown, digits: string | undefined): Field {
  // A first price of 10 does not tell whether the next one is 9.99, but a double would round an id.
  if (digits !== undefined) {
    return { type: isRounded(Number(digits)) && isLongText(digits) ? "long" : "double" };
  }
  if (typeof value !== "string") return { type: typeof value === "boolean" ? "boolean" : "object" };
  if (DATE_START.test(value) && !Number.isNaN(dateParser()(value))) return { type: "date" };
  return { type: "text", variants: { keyword: { type: "keyword", ignoreAbove: 256 } } };
}

function addValue(row: Row, field: MappedField, value: string | Long): void {
  const values = row.values.get(field.name);
  if (values === undefined) row.values.set(field.name, { layout: field, values: [value] });
  else values.values.push(value);
}

/** A document on its way into the index. */
export class Rows {
  /** The nested objects, innermost first, and then the document. */
  readonly rows: Row[] = [];
  /** The fields that it adds, and the mapping that has them. */
  readonly added: FieldEntry[] = [];
  mapping: Mapping;
  /** Absent for a document that was accepted before: what does not fit today is then passed over. */
  readonly #options: RowOptions | undefined;
  /** The rows of the enclosing nested objects, outermost first. */
  readonly #open: Row[] = [];
  /** The document's text, for as long as its numbers may have been rewritten by parsing. */
  #uncheckedText: string | undefined;
  readonly #document: unknown;

  constructor(text: string, mapping: Mapping, options?: RowOptions) {
    this.mapping = mapping;
    this.#options = options;
    let document: unknown;
    try {
      document = JSON.parse(text);
    } catch (error) {
      throw invalid(`it is not JSON (${(error as Error).message})`);
    }
    if (!isObject(document)) throw invalid(`it is ${describeJson(document)}, not an object`);
    this.#uncheckedText = text;
    this.#document = document;
    try {
      this.#row(document, undefined, 1);
    } catch (error) {
      if (error !== NEEDS_DIGITS) throw error;
      this.rows.length = 0;
      this.#open.length = 0;
      this.#row(parseExact(text), undefined, 1);
    }
  }

  /** To be called before the text of a number is used. */
  #requireDigits(): void {
    const text = this.#uncheckedText;
    this.#uncheckedText = undefined;
    if (text !== undefined && losesDigits(text)) throw NEEDS_DIGITS;
  }

  #refuse(error: SearchError): undefined {
    if (this.#options !== undefined) throw error;
  }

  #row(object: Record<string, unknown>, field: MappedField | undefined, depth: number): void {
    this.#open.push({ path: field?.name ?? "", values: new Map() });
    this.#object(object, field, depth);
    const most = this.#options?.limits.maxNestedObjects ?? Infinity;
    if (field && this.rows.length >= most) throw invalid(`it has more than ${most} nested objects`);
    this.rows.push(this.#open.pop()!);
  }

  #object(object: Record<string, unknown>, parent: MappedField | undefined, depth: number): void {
    const most = this.#options?.limits.maxDepth ?? Infinity;
    if (depth > most) throw invalid(`"${parent!.name}" lies more than ${most} objects deep`);
    for (const key in object) {
      const dot = key.indexOf(".");
      const part = dot < 0 ? key : key.slice(0, dot);
      const value = dot < 0 ? object[key] : { [key.slice(dot + 1)]: object[key] };
      this.#value(parent ? `${parent.name}.${part}` : part, parent, value, depth, 0);
    }
  }

  #value(
    name: string,
    parent: MappedField | undefined,
    value: unknown,
    depth: number,
    arrays: number,
  ): void {
    if (Array.isArray(value) && !this.#isOneValue(name, parent, value)) {
      if (arrays === MAX_ARRAY_DEPTH) {
        throw invalid(`the arrays in "${name}" are nested too deeply`);
      }
      for (const item of value) this.#value(name, parent, item, depth, arrays + 1);
      return;
    }
    const field = this.mapping.field(name) ?? this.#define(name, parent, value);
    if (field === undefined) return;
    if (field.name !== name) {
      this.#refuse(invalid(`"${name}" is an alias, which cannot be written to`));
    } else if (!isObjectType(field.type)) {
      this.#leafInRows(field, value, this.#open.at(-1)!);
      if (field.definition.copyTo) this.#copy(field.definition.copyTo, value);
    } else if (value === null || field.definition.enabled === false) return;
    else if (!isObject(value)) {
      this.#refuse(invalid(`"${name}" must be an object, not ${describeJson(value)}`));
    } else if (field.type === "nested") this.#row(value, field, depth + 1);
    else this.#object(value, field, depth + 1);
  }

  /** Tells whether an array is a point or a vector. A new field is defined by its first number. */
  #isOneValue(name: string, parent: MappedField | undefined, array: unknown[]): boolean {
    const known = this.mapping.field(name);
    const field = known ??
      (isComponent(array[0]) ? this.#define(name, parent, array[0]) : undefined);
    return field?.type === "vector" || field?.type === "geo_point" && isCoordinates(array);
  }

  #vector(field: MappedField, value: unknown, row: Row): void {
    const { name, definition } = field;
    const vector = row.values.has(name) ? "is not its only one" : readVector(definition, value);
    if (typeof vector === "string") {
      return this.#refuse(invalid(`the vector of "${name}" ${vector}`));
    }
    if (this.mapping.field(name)!.definition.dimensions === undefined) {
      if (this.#options === undefined) return;
      const entry: FieldEntry = [name, { ...definition, dimensions: vector.length }, false];
      this.mapping = this.mapping.with([entry]);
      this.added.push(entry);
    }
    row.values.set(name, { layout: field, values: packVector(vector) });
  }

  #copy(targets: readonly string[], value: unknown): void {
    for (const name of targets) {
      const target = this.mapping.field(name) ?? this.#define(name, undefined, value);
      if (target === undefined) continue;
      const row = this.#open.findLast(({ path }) => path === target.nestedPath);
      if (row && !isObjectType(target.type) && !target.isVariant) {
        this.#leafInRows(target, value, row);
      } else this.#refuse(invalid(`a value cannot be copied to "${name}"`));
    }
  }

  #define(name: string, parent: MappedField | undefined, value: unknown): MappedField | undefined {
    const options = this.#options;
    const dynamic = parent?.dynamic ?? this.mapping.flat.dynamic ?? true;
    if (dynamic === false || options === undefined) return undefined;
    if (dynamic === "strict") {
      throw new SearchError(
        "unknown_field",
        `Cannot index the document: the schema lacks "${name}"`,
      );
    }
    if (value === null) return undefined;
    const definition = this.#choose(name, value, options);
    try {
      const entries = flatten({ [name]: definition });
      this.mapping = this.mapping.with(entries);
      this.added.push(...entries);
    } catch (error) {
      throw error instanceof SearchError ? invalid(error.message) : error;
    }
    const { maxFields } = options.limits;
    if (this.mapping.flat.entries.length > maxFields) {
      throw new SearchError(
        "invalid_argument",
        `Cannot add the field "${name}": the limit of ${maxFields} fields is reached`,
      );
    }
    return this.mapping.field(name);
  }

  #choose(name: string, given: unknown, { dynamicField }: RowOptions): Field {
    const isNumber = typeof given === "number" || given instanceof JsonNumber;
    if (isNumber) this.#requireDigits();
    const digits = isNumber ? String(given) : undefined;
    const usual = usualField(given, digits);
    try {
      const chosen = dynamicField?.(name, isNumber ? Number(given) : given, usual, digits);
      // A promise is refused as a definition, and its rejection must not end the process.
      callSafely(() => chosen);
      return chosen ?? usual;
    } catch (cause) {
      if (cause instanceof SearchError) throw invalid(cause.message, { cause });
      // The message of a program's own error is not for the clients of a server.
      throw invalid(`"dynamicField" failed for "${name}"`, { cause });
    }
  }

  /** Adds a value to its own row, and to those that include that row. */
  #leafInRows(field: MappedField, value: unknown, home: Row): void {
    this.#leaf(field, value, home);
    if (field.levels.length === 1) return;
    for (const row of this.#open) {
      if (row !== home && field.levels.includes(row.path)) this.#leaf(field, value, row);
    }
  }

  #leaf(field: MappedField, given: unknown, row: Row): void {
    for (const variant of field.variants) this.#leaf(variant, given, row);
    const { nullValue, ignoreAbove = Infinity, ignoreMalformed, enabled } = field.definition;
    const isBlank = given === "" && isNumeric(field.type) && field.type !== "boolean" &&
      field.type !== "date";
    const value = given === null || isBlank ? nullValue : given;
    if (value === undefined || enabled === false) return;
    if (field.type === "vector") return this.#vector(field, value, row);
    if (
      typeof value === "number"
        ? !isNumeric(field.type) || isRounded(value)
        : field.type === "range"
    ) {
      this.#requireDigits();
    }
    if (ignoreAbove < Infinity && !isContainer(value) && String(value).length > ignoreAbove) return;
    const indexed = field.encode
      ? field.encode(field, value, this.#document)
      : toIndexed(field, value);
    if (Array.isArray(indexed)) {
      for (const one of indexed) addValue(row, field, one);
    } else if (indexed !== undefined) addValue(row, field, indexed);
    else if (!ignoreMalformed) {
      const hint = field.type === "long" && Math.abs(Number(value)) >= 2 ** 63
        ? ", which has 64 bits; a keyword keeps all digits"
        : "";
      const reason = `${describeJson(value)} does not fit "${field.name}" of type ${field.type}`;
      this.#refuse(invalid(reason + hint));
    }
  }
}
