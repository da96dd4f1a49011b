/** The commands that set, merge and delete values of any type. */
import type { Caller } from "../commands/caller.ts";
import { JsonValue } from "../data/json.ts";
import { CommandError, SYNTAX_ERROR } from "../data/values.ts";
import { Members } from "./members.ts";
import { changed, checkDepth, Document, NO_DOCUMENT, writeDocument } from "./document.ts";
import { copyOf, isNumber, isObject, type JsonNode, needRoom, sizeOf } from "./node.ts";
import { parseJson } from "./parse.ts";
import { type Keys, outermost, Path } from "./path.ts";
import { wrongCount } from "./replies.ts";

type Condition = "nx" | "xx" | undefined;

const NOT_AT_ROOT = new CommandError("ERR new objects must be created at the root");

/** Reads the options after the value. @throws the reply. */
function readOptions(client: Caller, args: string[], hasConditions: boolean): Condition {
  let condition: Condition;
  for (let at = 4; at < args.length; at++) {
    const word = args[at]!.toLowerCase();
    if ((word === "nx" || word === "xx") && hasConditions && condition === undefined) {
      condition = word;
      continue;
    }
    if (word !== "format") throw SYNTAX_ERROR;
    const format = args[++at];
    if (format === undefined) throw wrongCount(client);
    if (format === "BSON") throw new CommandError("ERR FORMAT BSON is not supported");
    if (format !== "JSON" && format !== "STRING") throw new CommandError("ERR wrong format");
  }
  return condition;
}

/** Returns the place of the member that a path adds, if its object exists and lacks it. @throws the reply. */
function newPlaces({ root }: Document, path: Path): Keys[] {
  const last = path.staticKeys?.at(-1);
  if (last === undefined) throw new CommandError("Err wrong static path");
  if (typeof last === "number") {
    if (path.values(root).length === 0) throw new CommandError("ERR array index out of range");
    return [];
  }
  return path.parent().matches(root)
    .filter(({ value }) => isObject(value) && !value.has(last))
    .map(({ keys }) => [...keys, last]);
}

/** Returns the places that JSON.SET writes to. @throws the reply. */
function placesToSet(document: Document | undefined, path: Path, condition?: Condition): Keys[] {
  if (condition === "xx" && document === undefined) return [];
  if (path.isRoot) return condition === "nx" && document !== undefined ? [] : [[]];
  if (document === undefined) throw NOT_AT_ROOT;

  const found = condition === "nx" ? [] : outermost(path.matches(document.root));
  if (found.length > 0 || condition === "xx") return found.map(({ keys }) => keys);
  return newPlaces(document, path);
}

/** Checks that each of the places can take a copy of a value. @throws the reply. */
function checkPlaces(places: readonly Keys[], value: JsonNode): void {
  places.forEach(checkDepth);
  if (places.length > 1) needRoom(places.length * sizeOf(value));
}

/** Puts a value at places of a key, which may be new. Returns whether any of them took it. */
function store(client: Caller, key: string, places: readonly Keys[], value: JsonNode): boolean {
  if (places.length === 0) return false;
  const document = writeDocument(client, key);
  if (document === undefined) {
    client.db.put(key, new JsonValue(new Document(value)));
    return true;
  }
  return places.filter((keys, nth) => document.set(keys, nth === 0 ? value : copyOf(value)))
    .length > 0;
}

/** JSON.SET */
export function set(client: Caller, args: string[]): void {
  const key = args[1]!;
  const path = new Path(args[2]);
  const condition = readOptions(client, args, true);
  const document = writeDocument(client, key);
  const value = parseJson(args[3]!);
  const places = placesToSet(document, path, condition);
  checkPlaces(places, value);

  if (!store(client, key, places, value)) return client.null();
  changed(client, key, path);
  client.ok();
}

/** JSON.MSET. All paths are looked up before the first change, so an error leaves everything as it was. */
export function mset(client: Caller, args: string[]): void {
  if (args.length % 3 !== 1) throw wrongCount(client);
  const changes: { key: string; path: Path; places: Keys[]; value: JsonNode }[] = [];
  for (let at = 1; at < args.length; at += 3) {
    const key = args[at]!;
    const path = new Path(args[at + 1]);
    const places = placesToSet(writeDocument(client, key), path);
    const value = parseJson(args[at + 2]!);
    checkPlaces(places, value);
    changes.push({ key, path, places, value });
  }

  for (const { key, path, places, value } of changes) {
    if (store(client, key, places, value)) changed(client, key, path);
  }
  client.ok();
}

/** JSON.MERGE. Where there is no value yet, the patch is stored as it is, with its nulls. */
export function merge(client: Caller, args: string[]): void {
  const key = args[1]!;
  const path = new Path(args[2]);
  readOptions(client, args, false);
  const document = writeDocument(client, key);
  const patch = parseJson(args[3]!);
  const found = document === undefined ? [] : path.matches(document.root).map(({ keys }) => keys);
  const places = found.length > 0 ? found : placesToSet(document, path);
  checkPlaces(places, patch);

  for (const keys of found) {
    // The patch of an outer match may have removed this one.
    if (document!.get(keys) !== undefined) document!.merge(keys, copyOf(patch));
  }
  if (found.length === 0 && !store(client, key, places, patch)) return client.null();
  changed(client, key, path);
  client.ok();
}

function isEmpty(node: JsonNode): boolean {
  return Array.isArray(node) ? node.length === 0 : isObject(node) && node.size === 0;
}

/** JSON.DEL and JSON.FORGET. In Redis 8 the key goes with its last element, and in Redis Stack it stays. */
export function del(client: Caller, args: string[]): void {
  const key = args[1]!;
  const path = new Path(args[2]);
  const document = writeDocument(client, key);
  const matches = document === undefined ? [] : outermost(path.matches(document.root));
  if (document === undefined || matches.length === 0) return client.int(0);

  if (!path.isRoot) { for (const { keys } of matches) document.remove(keys); }
  if (path.isRoot) client.db.remove(key);
  else if (isEmpty(document.root)) {
    // Files and replicas get a command that means the same to both.
    const { config, running } = client.engine;
    running.rewritten = [
      config.isRedisStack ? ["JSON.SET", key, "$", document.toString()] : ["DEL", key],
    ];
    if (!config.isRedisStack) client.db.remove(key);
  }
  changed(client, key, path);
  client.int(matches.length);
}

/** Returns what JSON.CLEAR makes of a value, or undefined if it stays. */
function cleared(node: JsonNode): JsonNode | undefined {
  if (isNumber(node)) return Number(node) === 0 ? undefined : 0n;
  if (isEmpty(node)) return undefined;
  return Array.isArray(node) ? [] : isObject(node) ? new Members() : undefined;
}

/** JSON.CLEAR */
export function clear(client: Caller, args: string[]): void {
  const key = args[1]!;
  const path = new Path(args[2]);
  const document = writeDocument(client, key);
  if (document === undefined) throw NO_DOCUMENT;

  const matches = outermost(path.matches(document.root))
    .filter(({ value }) => cleared(value) !== undefined);
  for (const { keys, value } of matches) document.set(keys, cleared(value)!);
  if (matches.length > 0) changed(client, key, path);
  client.int(matches.length);
}
