/** A document on its way through an ingest pipeline. */
import { isContainer } from "../../_exact_json.ts";
import { illegal } from "../_failure.ts";
import { dictionary, isObject, type Json, own } from "../_reader.ts";

const MAX_PATH_PARTS = 100;

function inside(container: unknown, key: string): unknown {
  const fits = isObject(container) || (isContainer(container) && /^\d+$/.test(key));
  return fits ? own(container as Json, key) : undefined;
}

export class IngestDocument {
  /** The source, with `_index`, `_id` and `_ingest` beside its fields. */
  fields: Json;
  isDropped = false;
  /** The number of pipelines that have been started. */
  runs = 0;
  /** The pipelines that are running, outermost first. */
  readonly pipelines: string[] = [];

  constructor(source: Json, metadata: { _index: string; _id: string }, nowMs: number) {
    this.fields = { ...source, ...metadata, _ingest: { timestamp: new Date(nowMs).toISOString() } };
  }

  get source(): Json {
    const { _index, _id, _ingest, _routing, ...source } = this.fields;
    return source;
  }

  #partsOf(path: string): string[] {
    const parts = path.replace(/^_source\./, "").split(".");
    if (!parts.includes("") && parts.length <= MAX_PATH_PARTS) return parts;
    throw illegal(`path [${path}] is not valid`);
  }

  get(path: string): unknown {
    return this.#partsOf(path).reduce(inside, this.fields);
  }

  set(path: string, value: unknown): void {
    const parts = this.#partsOf(path);
    let container: unknown = this.fields;
    for (const [at, key] of parts.entries()) {
      const old = inside(container, key);
      if (!isObject(container) && old === undefined) {
        throw illegal(
          `cannot set [${key}] inside a value that is not an object, as part of path [${path}]`,
        );
      }
      const next = at === parts.length - 1 ? value : old ?? dictionary();
      // An assignment to `__proto__` would not make a member.
      Object.defineProperty(container, key, {
        value: next,
        enumerable: true,
        writable: true,
        configurable: true,
      });
      container = next;
    }
  }

  remove(path: string): void {
    const parts = this.#partsOf(path);
    const key = parts.pop()!;
    const container = parts.reduce(inside, this.fields);
    if (inside(container, key) === undefined) return;
    if (Array.isArray(container)) container.splice(Number(key), 1);
    else delete (container as Json)[key];
  }
}
