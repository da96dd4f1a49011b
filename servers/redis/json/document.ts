/** A parsed document: the changes that commands make to it, and its key in a database. */
import type { Caller } from "../commands/caller.ts";
import { type JsonTree, JsonValue } from "../data/json.ts";
import { CommandError, type Value } from "../data/values.ts";
import { Members } from "./members.ts";
import { isObject, type JsonNode, type JsonObject, sizeOf, sizeOfAll, sizeOfName } from "./node.ts";
import { MAX_VALUE_DEPTH, parseJson } from "./parse.ts";
import type { Keys, Path } from "./path.ts";
import { COMPACT, stringify } from "./stringify.ts";

/** The deepest place that takes a new value. It bounds the recursion of all that walks a document. */
const MAX_PLACE_DEPTH = 1_000;
const WRONG_KEY_TYPE = new CommandError("Existing key has wrong Redis type");

/** The reply of commands that need their key to exist. */
export const NO_DOCUMENT: CommandError = new CommandError(
  "ERR could not perform this operation on a key that doesn't exist",
);

/** A tree of values that keeps count of its size. */
export class Document implements JsonTree {
  /** Estimated bytes. */
  bytes: number;

  /** @param root The outermost value. */
  constructor(public root: JsonNode) {
    this.bytes = sizeOf(root);
  }

  /** Returns the value at a place, if there is one. */
  get(keys: Keys): JsonNode | undefined {
    let node: JsonNode | undefined = this.root;
    for (const key of keys) {
      if (typeof key === "number") node = Array.isArray(node) ? node[key] : undefined;
      else node = isObject(node) ? node.get(key) : undefined;
    }
    return node;
  }

  /** Replaces a value, or adds a member to an object. Returns false if there is no such place. */
  set(keys: Keys, value: JsonNode): boolean {
    const key = keys.at(-1);
    const parent = this.get(keys.slice(0, -1));
    const old = this.get(keys);
    if (key === undefined) this.root = value;
    else if (typeof key === "string" && isObject(parent)) parent.set(key, value);
    else if (old !== undefined) (parent as JsonNode[])[key as number] = value;
    else return false;

    this.bytes += sizeOf(value) + (old === undefined ? sizeOfName(key as string) : -sizeOf(old));
    return true;
  }

  /** Removes a value that exists and is not the root. */
  remove(keys: Keys): void {
    const key = keys.at(-1)!;
    const parent = this.get(keys.slice(0, -1));
    if (typeof key === "number") this.splice(parent as JsonNode[], key, 1);
    else this.#removeMember(parent as JsonObject, key);
  }

  #removeMember(object: JsonObject, name: string): void {
    if (object.has(name)) this.bytes -= sizeOfName(name) + sizeOf(object.get(name)!);
    object.delete(name);
  }

  /** Replaces items of one of its arrays, and returns the old ones. */
  splice(array: JsonNode[], start: number, count: number, items: JsonNode[] = []): JsonNode[] {
    const removed = array.splice(start, count);
    if (items.length > 0) {
      // As arguments of splice(), many items would overflow the stack.
      for (const item of items.concat(array.splice(start))) array.push(item);
    }
    this.bytes += sizeOfAll(items) - sizeOfAll(removed);
    return removed;
  }

  /** Applies a merge patch (RFC 7396) at a place, and takes over its values. */
  merge(keys: Keys, patch: JsonNode): void {
    if (!isObject(patch)) return void this.set(keys, patch);
    if (!isObject(this.get(keys)) && !this.set(keys, new Members())) return;

    const target = this.get(keys) as JsonObject;
    for (const [name, value] of patch) {
      if (value === null) this.#removeMember(target, name);
      else this.merge([...keys, name], value);
    }
  }

  /** The compact JSON text. Saving must not fail on a full heap, so it does not look at it. */
  toString(): string {
    return stringify(this.root, COMPACT, () => {});
  }
}

/** Checks that a place may take new arrays and objects. @throws the reply. */
export function checkDepth(keys: Keys): void {
  if (keys.length > MAX_PLACE_DEPTH) throw new CommandError("ERR recursion limit exceeded");
}

/** Returns the document of a key for reading. @throws the reply to a key of another type. */
export function readDocument(client: Caller, key: string): Document | undefined {
  return documentOf(client, key, client.db.read(key));
}

/** Returns the document of a key, about to be changed. @throws the reply to a key of another type. */
export function writeDocument(client: Caller, key: string): Document | undefined {
  return documentOf(client, key, client.db.write(key));
}

function documentOf(client: Caller, key: string, value: Value | undefined): Document | undefined {
  if (value === undefined) return undefined;
  if (!(value instanceof JsonValue)) throw WRONG_KEY_TYPE;
  if (typeof value.content === "string") {
    value.content = new Document(parseJson(value.content, MAX_PLACE_DEPTH + MAX_VALUE_DEPTH + 1));
    // The tree is larger than the text.
    client.db.put(key, value, true);
  }
  return value.content as Document;
}

/** Announces that the running command has changed or deleted the document of a key, at a path. */
export function changed(client: Caller, key: string, path: Path): void {
  const { db, engine } = client;
  const value = db.dict.get(key) as JsonValue | undefined;
  const document = value?.content as Document | undefined;
  // A change inside a value that has left the document must not count.
  if (document !== undefined && !path.isRoot && path.descends) {
    document.bytes = sizeOf(document.root);
  }
  db.touch(key, value);

  const { name } = engine.running;
  engine.pubsub.notify("d", name === "json.forget" ? "json.del" : name, key, db.index);
}
