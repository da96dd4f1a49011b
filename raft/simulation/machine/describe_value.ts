/** Turns any value into lines that can be compared, so that a difference can be named by its path. */
import { encodeHex } from "@std/encoding";

/** The parts of a value, by their paths, such as `state.seats.get(3).customer`. */
export type Description = ReadonlyMap<string, string>;

const MAX_DEPTH = 200;
const MAX_PARTS = 1_000_000;
const MAX_SHOWN_LENGTH = 120;
const IDENTIFIER = /^[A-Za-z_$][\w$]*$/;

class Describer {
  readonly parts = new Map<string, string>();
  readonly #ancestors: Set<object>;

  constructor(ancestors: Set<object> = new Set()) {
    this.#ancestors = ancestors;
  }

  add(path: string, value: unknown): void {
    if (this.parts.size >= MAX_PARTS || this.#ancestors.size >= MAX_DEPTH) {
      throw new RangeError(
        `Cannot compare over ${MAX_PARTS} values or ${MAX_DEPTH} levels: use the option "state"`,
      );
    }

    const text = this.#leafText(value);
    if (text !== undefined) return void this.parts.set(path, text);
    this.#ancestors.add(value as object);
    this.#addMembers(path, value as object);
    this.#ancestors.delete(value as object);
  }

  #leafText(value: unknown): string | undefined {
    if (typeof value === "string") return JSON.stringify(value);
    if (typeof value === "bigint") return `${value}n`;
    if (typeof value === "function") return "a function";
    if (typeof value !== "object" || value === null) return String(value);
    if (this.#ancestors.has(value)) return "a cycle";
    if (value instanceof Date) return `the date ${value.toJSON()}`;
    if (value instanceof ArrayBuffer) return `the bytes ${encodeHex(new Uint8Array(value))}`;
    if (!ArrayBuffer.isView(value)) return undefined;
    const bytes = new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
    return `the bytes ${encodeHex(bytes)}`;
  }

  #addMembers(path: string, value: object): void {
    if (Array.isArray(value)) {
      for (const [at, item] of value.entries()) this.add(`${path}[${at}]`, item);
      this.parts.set(`${path}.length`, String(value.length));
    } else if (value instanceof Map) {
      for (const [key, item] of value) this.add(`${path}.get(${this.#keyText(key)})`, item);
      this.parts.set(`${path}.size`, String(value.size));
    } else if (value instanceof Set) {
      for (const key of value) this.parts.set(`${path}.has(${this.#keyText(key)})`, "true");
      this.parts.set(`${path}.size`, String(value.size));
    } else {
      this.parts.set(path, value instanceof Error ? String(value) : "an object");
      // Encodings such as JSON drop a property that is `undefined`, and a program reads the same.
      for (const [key, item] of Object.entries(value)) {
        if (item === undefined || typeof item === "function") continue;
        this.add(IDENTIFIER.test(key) ? `${path}.${key}` : `${path}[${JSON.stringify(key)}]`, item);
      }
    }
  }

  #keyText(key: unknown): string {
    const text = this.#leafText(key);
    if (text !== undefined) return text;

    const inner = new Describer(this.#ancestors);
    inner.add("key", key);
    return textOf(inner.parts).replaceAll("\n", ", ");
  }
}

/**
 * Describes the enumerable data of a value. The order of keys does not count, nor do functions.
 *
 * @throws {RangeError} If the value is too large or too deep.
 */
export function describeValue(name: string, value: unknown): Description {
  const describer = new Describer();
  describer.add(name, value);
  return describer.parts;
}

/** Returns a text that is the same for equal descriptions. */
export function textOf(description: Description): string {
  return [...description].map(([path, text]) => `${path} = ${text}`).sort().join("\n");
}

/** Names the first difference between two descriptions, if there is one. */
export function differenceOf(actual: Description, expected: Description): string | undefined {
  for (const path of [...expected.keys(), ...actual.keys()]) {
    const [found = "missing", wanted = "missing"] = [actual.get(path), expected.get(path)];
    if (found !== wanted) return `${path} ${contrast(found, wanted)}`;
  }
  return undefined;
}

/** Shows two texts from shortly before the place where they part. */
export function contrast(found: string, wanted: string): string {
  let same = 0;
  while (same < found.length && found[same] === wanted[same]) same++;
  const from = Math.max(0, same - MAX_SHOWN_LENGTH / 2);
  const to = from + MAX_SHOWN_LENGTH;
  const shown = (text: string) =>
    (from > 0 ? "…" : "") + text.slice(from, to) + (text.length > to ? "…" : "");
  return `is ${shown(found)}, but should be ${shown(wanted)}`;
}
