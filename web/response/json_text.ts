/** The JSON of responses and events. */

/** A deeper value is left to `JSON.stringify()` with the replacer, which also finds cycles. */
const MAX_SEARCH_DEPTH = 64;

/** Lets `c.json()` write only what a route declares, so that the response need not be read again. */
export interface DeclaredJson {
  /** Returns the text for a status, or `undefined` to have the whole value written. */
  write(value: unknown, status: number | ResponseInit): string | undefined;
  /** The last response with such a text. */
  response: Response | undefined;
  /** The last response that has a whole value, with that value. */
  whole?: { readonly response: Response; readonly value: unknown };
}

/**
 * Like `JSON.stringify()`, but writes a `bigint` as a string of digits and a `Uint8Array` as Base64.
 * Searching the value for these costs less than a replacer does.
 *
 * @throws {TypeError} If the value contains itself, a promise, or a collection such as a `Map`.
 */
export function jsonText(value: unknown): string | undefined {
  return needsReplacer(value, 0) ? JSON.stringify(value, replace) : JSON.stringify(value);
}

/**
 * Like `JSON.stringify()`, for JSON within a page. It writes a `bigint` as a string of digits.
 *
 * @throws {TypeError} If the value contains itself, a promise, or a collection such as a `Map`.
 */
export function plainJsonText(value: unknown): string | undefined {
  return needsReplacer(value, 0) ? JSON.stringify(value, replacePlain) : JSON.stringify(value);
}

function placeOf(key: string): string {
  return key === "" ? "the value" : `"${key}"`;
}

/** Refuses a value whose items would be written as `{}`: a `Map`, a `Set`, an iterator, `Headers`. */
function refuseCollection(key: string, value: unknown): unknown {
  if (typeof value !== "object" || value === null || !(Symbol.iterator in value)) return value;
  if (Array.isArray(value) || ArrayBuffer.isView(value)) return value;
  if (Object.keys(value).length > 0) return value;

  const kind = Reflect.get(value, Symbol.toStringTag) ?? "iterable";
  throw new TypeError(
    `Cannot write JSON: ${placeOf(key)} is a collection (${kind}); ` +
      "convert it with Array.from() or Object.fromEntries()",
  );
}

/** An instance of a class may keep a promise for its own use, which is written as `{}`. */
function isPlain(holder: object): boolean {
  return Array.isArray(holder) || Object.getPrototypeOf(holder) === Object.prototype;
}

function refuseLoss(this: object, key: string, value: unknown): unknown {
  if (typeof (value as Partial<Promise<unknown>>)?.then === "function" && isPlain(this)) {
    throw new TypeError(
      `Cannot write JSON: ${placeOf(key)} is a promise or a query; await it first`,
    );
  }
  return refuseCollection(key, value);
}

function replacePlain(this: object, key: string, value: unknown): unknown {
  return typeof value === "bigint" ? String(value) : refuseLoss.call(this, key, value);
}

function replace(this: object, key: string, value: unknown): unknown {
  return value instanceof Uint8Array ? value.toBase64() : replacePlain.call(this, key, value);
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
  // Bytes are iterable too, so one test finds them and collections.
  // Reading the member is cheaper than `in` where objects have many shapes.
  const iterator = (value as Partial<Iterable<unknown>>)[Symbol.iterator];
  if (iterator !== undefined || typeof value.then === "function") return true;
  // Only the replacer sees the result of `toJSON()` without calling it twice.
  if (typeof value.toJSON === "function") return !(value instanceof Date);

  for (const key in value) if (needsReplacer(value[key], depth)) return true;
  return false;
}
