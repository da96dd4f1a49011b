/** The JSON of responses and events. */

/** A deeper value is left to `JSON.stringify()` with the replacer, which also finds cycles. */
const MAX_SEARCH_DEPTH = 64;

/** Lets `c.json()` write only what a route declares, so that the response need not be read again. */
export interface DeclaredJson {
  /** Returns the text for a status, or `undefined` to have the whole value written. */
  write(value: unknown, status: number | ResponseInit): string | undefined;
  /** The last response with such a text. */
  response: Response | undefined;
}

/**
 * Like `JSON.stringify()`, but writes a `bigint` as a string of digits and a `Uint8Array` as Base64.
 * Searching the value for these costs less than a replacer does.
 *
 * @throws {TypeError} If the value contains itself, or a promise.
 */
export function jsonText(value: unknown): string | undefined {
  return needsReplacer(value, 0) ? JSON.stringify(value, replace) : JSON.stringify(value);
}

/** An instance of a class may keep a promise for its own use, which is written as `{}`. */
function isPlain(holder: object): boolean {
  return Array.isArray(holder) || Object.getPrototypeOf(holder) === Object.prototype;
}

function replace(this: object, key: string, value: unknown): unknown {
  if (typeof (value as Partial<Promise<unknown>>)?.then === "function" && isPlain(this)) {
    const place = key === "" ? "the value" : `"${key}"`;
    throw new TypeError(`Cannot write JSON: ${place} is a promise or a query; await it first`);
  }
  if (typeof value === "bigint") return String(value);
  return value instanceof Uint8Array ? value.toBase64() : value;
}

function needsReplacer(value: unknown, depth: number): boolean {
  if (typeof value !== "object") return typeof value === "bigint";
  return value !== null && searchObject(value as Record<string, unknown>, depth + 1);
}

function searchObject(value: Record<string, unknown>, depth: number): boolean {
  if (depth > MAX_SEARCH_DEPTH) return true;
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) if (needsReplacer(value[i], depth)) return true;
    return false;
  }
  if (ArrayBuffer.isView(value) || typeof value.then === "function") return true;
  // Only the replacer sees the result of `toJSON()` without calling it twice.
  if (typeof value.toJSON === "function") return !(value instanceof Date);

  for (const key in value) if (needsReplacer(value[key], depth)) return true;
  return false;
}
