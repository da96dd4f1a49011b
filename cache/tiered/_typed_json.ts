/**
 * JSON that keeps the types of a database's rows. A part that JSON lacks is written as
 * `{ "$": TYPE, "of": DATA }`, and so is an object that has a field `$` itself.
 */
import { viewBase64Loosely } from "../../_internal/bytes/base64.ts";
import { isBuiltIn, refusal, tagOf } from "./_plain_data.ts";

const MAX_DEPTH = 500;
const REMEDY = ", or give redisStore() a reviver";

const VIEWS = new Set([
  ...["Int8", "Uint8", "Uint8Clamped", "Int16", "Uint16", "Int32", "Uint32"],
  ...["Float32", "Float64", "BigInt64", "BigUint64"],
].map((name) => `${name}Array`));

/** The built-in classes that are found by a name. */
const classes = globalThis as unknown as
  & Record<string, new (buffer: ArrayBuffer) => unknown>
  & { Temporal: Record<string, { from(text: string): unknown }> };

function toBase64({ buffer, byteOffset, byteLength }: ArrayBufferView): string {
  return globalThis.Buffer.from(buffer, byteOffset, byteLength).toString("base64");
}

class Writer {
  hasTypes = false;

  write(value: unknown, depth: number): unknown {
    switch (typeof value) {
      case "string":
      case "boolean":
        return value;
      case "number":
        return Number.isFinite(value) ? value : this.#typed("number", String(value));
      case "bigint":
        return this.#typed("bigint", String(value));
      case "undefined":
        return this.#typed("undefined", null);
      case "object":
        return value === null ? null : this.#writeObject(value, depth + 1);
      default:
        throw refusal(value, "Redis");
    }
  }

  #writeObject(value: object, depth: number): unknown {
    if (depth > MAX_DEPTH) {
      throw new TypeError(
        `Cannot keep the value in Redis: it holds itself, or has over ${MAX_DEPTH} levels`,
      );
    }
    const tag = tagOf(value);
    if (!isBuiltIn(value, tag)) throw refusal(value, "Redis", REMEDY);

    const items = (): unknown[] => Array.from(value as [], (item) => this.write(item, depth));
    if (tag === "Object") return this.#writeFields(value, depth);
    if (tag === "Array") return items();
    if (tag === "Map" || tag === "Set") return this.#typed(tag, items());
    if (tag === "Date") return this.#typed(tag, this.write((value as Date).getTime(), depth));
    if (tag === "URL" || tag.startsWith("Temporal.")) return this.#typed(tag, String(value));
    if (tag === "ArrayBuffer") {
      return this.#typed(tag, toBase64(new Uint8Array(value as ArrayBuffer)));
    }
    if (!VIEWS.has(tag)) throw refusal(value, "Redis", REMEDY);
    return this.#typed(value.constructor.name, toBase64(value as ArrayBufferView));
  }

  #writeFields(value: object, depth: number): unknown {
    const fields = Object.entries(value)
      .filter(([, field]) => field !== undefined)
      .map(([name, field]) => [name, this.write(field, depth)] as const);
    return Object.hasOwn(value, "$") ? this.#typed("Object", fields) : Object.fromEntries(fields);
  }

  #typed(type: string, data: unknown): unknown {
    this.hasTypes = true;
    return { $: type, of: data };
  }
}

/**
 * Returns a value's JSON, and whether it has types that `JSON.parse()` would not restore.
 *
 * @throws {TypeError} For a function, a symbol, an instance of a class or a cycle.
 */
export function toTypedJson(value: unknown): { text: string; hasTypes: boolean } {
  const writer = new Writer();
  const text = JSON.stringify(writer.write(value, 0));
  return { text, hasTypes: writer.hasTypes };
}

/** Reads the text of {@linkcode toTypedJson}. */
export function fromTypedJson(text: string): unknown {
  return restore(JSON.parse(text));
}

function restore(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;

  const fields = value as Record<string, unknown>;
  for (const name of Object.keys(fields)) fields[name] = restore(fields[name]);
  return Object.hasOwn(fields, "$") ? ofType(fields["$"] as string, fields["of"] as never) : fields;
}

function ofType(type: string, data: never): unknown {
  switch (type) {
    case "number":
      return Number(data);
    case "bigint":
      return BigInt(data);
    case "undefined":
      return undefined;
    case "Object":
      return Object.fromEntries(data);
    case "Map":
      return new Map(data);
    case "Set":
      return new Set(data);
    case "Date":
      return new Date(data);
    case "URL":
      return new URL(data);
  }
  if (type.startsWith("Temporal.")) return classes.Temporal[type.split(".")[1]!]!.from(data);

  const { buffer } = new Uint8Array(viewBase64Loosely(data));
  if (type === "ArrayBuffer") return buffer;
  if (type === "Buffer") return globalThis.Buffer.from(buffer);
  if (VIEWS.has(type)) return new classes[type]!(buffer);
  throw new TypeError(`Cannot read the value in Redis: its type ${type} is unknown`);
}
