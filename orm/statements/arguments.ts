/** Fixes the arguments of a change whose hooks run before it is compiled. */
import { DatabaseError } from "../errors.ts";
import { Sql, type SqlChunk } from "../sql.ts";

/** A row, the new values of an update, or the values of named placeholders. */
export type NamedValues = Readonly<Record<string, unknown>>;

/** Deeper parts of a value are shared with its copy. */
const MAX_DEPTH = 100;

/** Copies bytes, dates, arrays and plain objects. Instances of other classes are shared. */
export function snapshot<T>(content: T, copies = new Map<unknown, unknown>(), depth = 0): T {
  if (typeof content !== "object" || content === null || depth > MAX_DEPTH) return content;
  if (copies.has(content)) return copies.get(content) as T;
  // The `slice()` of a Buffer does not copy.
  if (content instanceof Uint8Array) return Uint8Array.prototype.slice.call(content) as T;
  if (content instanceof ArrayBuffer) return content.slice(0) as T;

  const prototype = Object.getPrototypeOf(content);
  if (prototype === Date.prototype) return new Date(content as unknown as Date) as T;
  if (prototype !== Object.prototype && prototype !== Array.prototype) return content;

  const copy = (Array.isArray(content) ? content.slice() : { ...content }) as Record<
    string,
    unknown
  >;
  copies.set(content, copy);
  for (const key of Object.keys(copy)) copy[key] = snapshot(copy[key], copies, depth + 1);
  return copy as T;
}

/** Returns a condition whose parameters are copies. */
export function snapshotCondition({ chunks, kind }: Sql): Sql {
  const copy = (chunk: SqlChunk): SqlChunk => {
    if (typeof chunk === "string") return chunk;
    if (chunk.type === "list") return { ...chunk, values: snapshot(chunk.values) };
    if (chunk.type !== "parameter" || typeof chunk.value !== "object") return chunk;
    return { ...chunk, value: snapshot(chunk.value) };
  };
  return new Sql(chunks.map(copy), kind);
}

/** Returns a copy of a row in which each placeholder that is a whole value has been filled in. */
export function filledIn(row: NamedValues, values: NamedValues): Record<string, unknown> {
  const filled = { ...row };
  for (const [key, content] of Object.entries(filled)) {
    const only = content instanceof Sql && content.chunks.length === 1 && content.chunks[0];
    if (typeof only !== "object" || only.type !== "placeholder") continue;

    if (!Object.hasOwn(values, only.name)) {
      throw new DatabaseError("bad_query", `No value for the placeholder ${only.name}`);
    }
    // In a row, it would mean that the column is left out.
    if (values[only.name] === undefined) {
      throw new DatabaseError("bad_value", `The placeholder ${only.name} is undefined: use null`);
    }
    filled[key] = values[only.name];
  }
  return snapshot(filled);
}
