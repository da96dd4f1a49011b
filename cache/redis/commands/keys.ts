/** Commands on keys of any type. */
import { detach } from "../../../_internal/detach.ts";
import { helpRow } from "./help.ts";
import {
  ALL_KEYS,
  type Caller,
  type CommandRow,
  NO_KEYS,
  ONE_KEY,
  SECOND_KEY,
  TWO_KEYS,
} from "./caller.ts";
import { encodingOf } from "./_encoding.ts";
import { type Db, KEY_OVERHEAD, sizeOfValue } from "../_db.ts";
import { lfuDecay, lfuMinutes } from "../_access.ts";
import { bigInteger, integer } from "./args.ts";
import { storeNothing } from "./_collections.ts";
import { globMatch, isLiteral } from "../_glob.ts";
import { INT64_MAX, INT64_MIN, isInt64, parseDouble, parseInteger } from "../data/numbers.ts";
import { dumpBytes, restoreValue } from "../rdb/dump.ts";
import { parseCursor, scanOptions } from "./_scan.ts";
import { orderedMembers } from "./set.ts";
import {
  BytesValue,
  CommandError,
  HashValue,
  ListValue,
  NO_SUCH_KEY,
  SetValue,
  SYNTAX_ERROR,
  typeOf,
  type Value,
  WRONG_TYPE,
  ZSetValue,
} from "../data/values.ts";

function del(client: Caller, args: string[]): void {
  const { db, engine } = client;
  let count = 0;
  for (let i = 1; i < args.length; i++) {
    const key = args[i]!;
    db.expireIfNeeded(key);
    if (!db.remove(key)) continue;
    count++;
    db.touch(key);
    engine.pubsub.notify("g", "del", key, db.index);
  }
  client.int(count);
}

/** EXISTS and TOUCH. */
function exists(client: Caller, args: string[], isUse: boolean): void {
  let count = 0;
  for (let i = 1; i < args.length; i++) if (client.db.read(args[i]!, isUse) !== undefined) count++;
  client.int(count);
}

/** EXPIRE and its relatives. */
function expire(client: Caller, args: string[], seconds: boolean, relative: boolean): void {
  const { db, engine } = client;
  const key = args[1]!;
  let at = bigInteger(args[2]!);
  const invalid = (): CommandError =>
    new CommandError(`ERR invalid expire time in '${engine.running.name}' command`);
  if (seconds) {
    if (at > INT64_MAX / 1000n || at < INT64_MIN / 1000n) throw invalid();
    at *= 1000n;
  }
  if (relative) {
    at += BigInt(engine.now);
    if (at > INT64_MAX) throw invalid();
  }
  let nx = false;
  let xx = false;
  let gt = false;
  let lt = false;
  for (let i = 3; i < args.length; i++) {
    const option = args[i]!.toLowerCase();
    if (option === "nx") nx = true;
    else if (option === "xx") xx = true;
    else if (option === "gt") gt = true;
    else if (option === "lt") lt = true;
    else throw new CommandError(`ERR Unsupported option ${args[i]!}`);
  }
  if (nx && (xx || gt || lt)) {
    throw new CommandError("ERR NX and XX, GT or LT options at the same time are not compatible");
  }
  if (gt && lt) throw new CommandError("ERR GT and LT options at the same time are not compatible");
  if (db.write(key) === undefined) return client.int(0);
  const current = db.expiry(key);
  const when = Number(at);
  if (nx && current !== -1) return client.int(0);
  if (xx && current === -1) return client.int(0);
  if (gt && (current === -1 || when <= current)) return client.int(0);
  if (lt && current !== -1 && when >= current) return client.int(0);
  if (when <= engine.now && !engine.isReplaying) {
    db.remove(key);
    db.touch(key);
    engine.running.rewritten = [[engine.effects.deletion, key]];
    engine.pubsub.notify("g", "del", key, db.index);
    return client.int(1);
  }
  db.setExpiry(key, when);
  db.touch(key);
  engine.running.rewritten = [["PEXPIREAT", key, at.toString()]];
  engine.pubsub.notify("g", "expire", key, db.index);
  client.int(1);
}

function ttl(client: Caller, args: string[], seconds: boolean, relative: boolean): void {
  const { db, engine } = client;
  if (db.peek(args[1]!) === undefined) return client.int(-2);
  const at = db.expiry(args[1]!);
  if (at === -1) return client.int(-1);
  const value = relative ? Math.max(0, at - engine.now) : at;
  client.int(seconds ? Math.floor((value + 500) / 1000) : value);
}

function persist(client: Caller, args: string[]): void {
  const { db, engine } = client;
  if (db.write(args[1]!) === undefined || !db.dropExpiry(args[1]!)) return client.int(0);
  db.touch(args[1]!);
  engine.pubsub.notify("g", "persist", args[1]!, db.index);
  client.int(1);
}

function keys(client: Caller, args: string[]): void {
  const { db } = client;
  const pattern = args[1]!;
  if (isLiteral(pattern)) {
    return client.bulks(db.peek(pattern) === undefined ? [] : [pattern]);
  }
  const all = pattern === "*";
  client.bulks(
    db.dict.keys.filter((key) => (all || globMatch(pattern, key)) && !db.isExpired(key)),
  );
}

function scan(client: Caller, args: string[]): void {
  const { db } = client;
  const cursor = parseCursor(args[1]!);
  const { pattern, count, type } = scanOptions(args.slice(2), true);
  const found: string[] = [];
  const expired: string[] = [];
  const { dict } = db;
  const next = dict.scan(cursor, count, (at) => {
    const key = dict.keys[at]!;
    if (pattern !== undefined && !globMatch(pattern, key)) return;
    if (db.isExpired(key)) expired.push(key);
    else if (type === undefined || typeOf(dict.values[at]!).toLowerCase() === type) found.push(key);
  });
  for (const key of expired) db.expireIfNeeded(key);
  client.array(2);
  client.bulk(String(next));
  client.bulks(found);
}

/** The most expired keys that RANDOMKEY draws before it searches in order. */
const MAX_DRAWS = 100;

function randomkey(client: Caller): void {
  const { db } = client;
  for (let draws = 0; draws < MAX_DRAWS && db.size > 0; draws++) {
    const key = db.dict.keys[db.dict.randomAt()]!;
    if (!db.expireIfNeeded(key)) return client.bulk(key);
  }

  // Draws alone might never end, since a replica or a paused server keeps its expired keys.
  const start = db.dict.randomAt();
  for (let step = 0; step < db.size; step++) {
    const key = db.dict.keys[(start + step) % db.size]!;
    if (!db.isExpired(key)) return client.bulk(key);
  }
  client.null();
}

function rename(client: Caller, args: string[], onlyNew: boolean): void {
  const { db, engine } = client;
  const [, source, target] = args as [string, string, string];
  const value = db.write(source);
  if (value === undefined) throw NO_SUCH_KEY;
  if (source === target) return onlyNew ? client.int(0) : client.ok();
  const old = db.peek(target);
  if (old !== undefined) {
    if (onlyNew) return client.int(0);
    db.remove(target);
  }
  const expiry = db.expiry(source);
  db.remove(source);
  db.put(target, value);
  if (expiry !== -1) db.setExpiry(target, expiry);
  db.touch(source);
  db.touch(target, value);
  engine.pubsub.notify("g", "rename_from", source, db.index);
  engine.pubsub.notify("g", "rename_to", target, db.index);
  db.noteOverwrite(target, old, value);
  if (onlyNew) client.int(1);
  else client.ok();
}

/** A database by number. @throws the reply. */
export function dbOf(
  client: Caller,
  text: string,
  error = "ERR value is not an integer or out of range",
): Db {
  const index = parseInteger(text);
  if (index === undefined) throw new CommandError(error);
  const db = client.engine.dbs[index];
  if (db === undefined) throw new CommandError("ERR DB index is out of range");
  return db;
}

function move(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const target = dbOf(client, args[2]!);
  if (target === db) throw new CommandError("ERR source and destination objects are the same");
  const key = args[1]!;
  const value = db.write(key);
  if (value === undefined || target.peek(key) !== undefined) return client.int(0);
  const expiry = db.expiry(key);
  db.remove(key);
  target.put(key, value);
  if (expiry !== -1) target.setExpiry(key, expiry);
  db.touch(key);
  target.touch(key);
  engine.pubsub.notify("g", "move_from", key, db.index);
  engine.pubsub.notify("g", "move_to", key, target.index);
  client.int(1);
}

function copy(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const [, source, target] = args as [string, string, string];
  let to = db;
  let replace = false;
  for (let i = 3; i < args.length; i++) {
    const option = args[i]!.toLowerCase();
    if (option === "replace") replace = true;
    else if (option === "db" && args[i + 1] !== undefined) to = dbOf(client, args[++i]!);
    else throw SYNTAX_ERROR;
  }
  if (to === db && source === target) {
    throw new CommandError("ERR source and destination objects are the same");
  }
  const value = db.read(source);
  if (value === undefined) return client.int(0);
  const old = to.peek(target);
  if (old !== undefined) {
    if (!replace) return client.int(0);
    to.remove(target);
  }
  const expiry = db.expiry(source);
  to.put(target, clone(value));
  if (expiry !== -1) to.setExpiry(target, expiry);
  to.touch(target);
  engine.pubsub.notify("g", "copy_to", target, to.index);
  to.noteOverwrite(target, old, value);
  client.int(1);
}

/** A deep copy of a value. */
function clone(value: Value): Value {
  if (typeof value === "string") return value;
  if (value instanceof BytesValue) return new BytesValue(value.toString());
  if (value instanceof ListValue) {
    const list = new ListValue();
    for (const item of value) list.pushRight(item);
    return list;
  }
  return value.clone();
}

function objectInfo(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const what = args[1]!.toLowerCase();
  db.expireIfNeeded(args[2]!);
  const at = db.dict.find(args[2]!);
  if (at < 0) return client.null();
  const value = db.dict.values[at]!;
  const word = db.dict.meta![at]!;
  if (what === "encoding") return client.bulk(encodingOf(client, value));
  if (what === "refcount") {
    return client.int(
      typeof value === "string" && isInt64(value) && Number(value) >= 0 && Number(value) < 10_000
        ? 2147483647
        : 1,
    );
  }
  if (what === "freq") {
    if (!engine.access.lfu) {
      throw new CommandError(
        "ERR An LFU maxmemory policy is not selected, access frequency not tracked. Set " +
          "maxmemory-policy to allkeys-lfu or volatile-lfu.",
      );
    }
    return client.int(lfuDecay(word, engine.now, engine.config));
  }
  if (engine.access.lfu) {
    throw new CommandError(
      "ERR An LFU maxmemory policy is selected, idle time not tracked. Ask for OBJECT FREQ, " +
        "or change maxmemory-policy.",
    );
  }
  client.int(Math.max(0, Math.floor(engine.now / 1000) - word));
}

function dump(client: Caller, args: string[]): void {
  const value = client.db.read(args[1]!);
  if (value === undefined) return client.null();
  client.bulkBytes(dumpBytes(value));
}

/** The greatest double that a replica can read as an int64. */
const LATEST_EXPIRY = 2 ** 63 - 1024;

/** The two options of RESTORE that say how a key has been used. A command takes only one kind. */
const USAGE_OPTIONS = {
  idletime: { max: Infinity, error: "ERR Invalid IDLETIME value, must be >= 0" },
  freq: { max: 255, error: "ERR Invalid FREQ value, must be >= 0 and <= 255" },
};

interface Usage {
  kind: keyof typeof USAGE_OPTIONS;
  amount: number;
}

function parseRestore(words: string[]): { flags: Set<string>; usage: Usage | undefined } {
  const flags = new Set<string>();
  let usage: Usage | undefined;

  for (let at = 0; at < words.length; at++) {
    const option = words[at]!.toLowerCase();
    if (option === "replace" || option === "absttl") {
      flags.add(option);
      continue;
    }

    const text = words[++at];
    if (option !== "idletime" && option !== "freq") throw SYNTAX_ERROR;
    if (text === undefined || (usage !== undefined && usage.kind !== option)) throw SYNTAX_ERROR;
    const { max, error } = USAGE_OPTIONS[option];
    usage = { kind: option, amount: integer(text) };
    if (usage.amount < 0 || usage.amount > max) throw new CommandError(error);
  }
  return { flags, usage };
}

/** Sets a key's access word, if the eviction policy keeps that kind of usage. */
function setUsage({ db, engine }: Caller, key: string, { kind, amount }: Usage): void {
  if (engine.access.lfu !== (kind === "freq")) return;
  db.dict.meta![db.dict.find(key)] = kind === "freq"
    ? lfuMinutes(engine.now) << 8 | amount
    : Math.max(0, Math.floor(engine.now / 1000) - amount);
}

function restore(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const [, key, ttlText, payload] = args as [string, string, string, string];
  const options = args.slice(4);
  const { flags, usage } = parseRestore(options);

  const isTaken = db.peek(key) !== undefined;
  if (isTaken && !flags.has("replace")) {
    throw new CommandError("BUSYKEY Target key name already exists.");
  }
  const ttlMs = integer(ttlText);
  if (ttlMs < 0) throw new CommandError("ERR Invalid TTL value, must be >= 0");
  const value = restoreValue(payload, engine.maxPayloadVersion);
  if (value === undefined) throw new CommandError("ERR DUMP payload version or checksum are wrong");

  const isRelative = ttlMs > 0 && !flags.has("absttl");
  const expiresAt = isRelative ? Math.min(engine.now + ttlMs, LATEST_EXPIRY) : ttlMs;
  const old = db.dict.get(key);
  db.remove(key);

  // A replayed command keeps its key: the log has the deletion, in its proper place.
  if (ttlMs > 0 && expiresAt <= engine.now && !engine.isReplaying) {
    if (isTaken) {
      db.touch(key);
      engine.running.rewritten = [[engine.effects.deletion, key]];
      engine.pubsub.notify("g", "del", key, db.index);
    }
    return client.ok();
  }

  db.put(key, value);
  if (ttlMs > 0) db.setExpiry(key, expiresAt);
  if (usage !== undefined) setUsage(client, key, usage);
  if (isRelative) {
    const time = BigInt(expiresAt).toString();
    engine.running.rewritten = [["RESTORE", key, time, payload, ...options, "ABSTTL"]];
  }

  db.touch(key);
  engine.pubsub.notify("g", "restore", key, db.index);
  db.noteOverwrite(key, old, value);
  client.ok();
}

/** Value of a BY or GET pattern for an element; undefined when absent. */
function lookupPattern(client: Caller, pattern: string, element: string): string | undefined {
  if (pattern === "#") return element;
  const star = pattern.indexOf("*");
  if (star < 0) return undefined;
  let key = pattern;
  let field: string | undefined;
  const arrow = pattern.indexOf("->", star + 1);
  if (arrow >= 0 && arrow + 2 < pattern.length) {
    key = pattern.slice(0, arrow);
    field = pattern.slice(arrow + 2);
  }
  key = key.slice(0, star) + element + key.slice(star + 1);
  const value = client.db.peek(key);
  if (value === undefined) return undefined;
  if (field !== undefined) {
    const found = value instanceof HashValue ? client.db.visiblePart(value)?.get(field) : undefined;
    return found && detach(found);
  }
  if (typeof value === "string") return value;
  return value instanceof BytesValue ? value.toString() : undefined;
}

function sort(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const readOnly = engine.running.name === "sort_ro";
  let descending = false;
  let alpha = false;
  let offset = 0;
  let limit = -1;
  let by: string | undefined;
  let target: string | undefined;
  const gets: string[] = [];
  for (let i = 2; i < args.length; i++) {
    const option = args[i]!.toLowerCase();
    const next = args[i + 1];
    if (option === "asc") descending = false;
    else if (option === "desc") descending = true;
    else if (option === "alpha") alpha = true;
    else if (option === "limit" && i + 2 < args.length) {
      offset = integer(next!);
      limit = integer(args[i + 2]!);
      i += 2;
    } else if (option === "store" && next !== undefined && !readOnly) {
      target = next;
      i++;
    } else if (option === "by" && next !== undefined) {
      by = next;
      i++;
    } else if (option === "get" && next !== undefined) {
      gets.push(next);
      i++;
    } else throw SYNTAX_ERROR;
  }
  const unsorted = by !== undefined && !by.includes("*");
  const patterned = by?.includes("*") ? "BY" : gets.length > 0 ? "GET" : undefined;
  if (patterned !== undefined && !client.user.mayReadAnyKey(engine.commands.lookup(args)!, args)) {
    throw new CommandError(
      `ERR ${patterned} option of SORT denied due to insufficient ACL permissions.`,
    );
  }
  const value = db.read(args[1]!);
  let items: string[] = [];
  if (value instanceof ListValue) items = [...value];
  else if (value instanceof SetValue) {
    items = [...orderedMembers(value)];
    if (unsorted && (target !== undefined || engine.script !== undefined)) {
      // A set has no order of its own: make what is stored the same everywhere.
      items.sort((a, b) => a < b ? -1 : a > b ? 1 : 0);
    }
  } else if (value instanceof ZSetValue) {
    const reverse = unsorted && descending;
    value.order.forRange(0, value.size - 1, reverse, (member) => items.push(member));
  } else if (value !== undefined) throw WRONG_TYPE;
  if (!unsorted) {
    const weights = items.map((item) => by === undefined ? item : lookupPattern(client, by, item));
    if (alpha) {
      const order = items.map((_, i) => i).sort((a, b) => {
        const left = weights[a];
        const right = weights[b];
        let result = 0;
        if (left === undefined || right === undefined) {
          result = left === right ? 0 : left === undefined ? -1 : 1;
        } else result = left < right ? -1 : left > right ? 1 : 0;
        if (result === 0 && by !== undefined) {
          result = items[a]! < items[b]! ? -1 : items[a]! > items[b]! ? 1 : 0;
        }
        return descending ? -result : result;
      });
      items = order.map((i) => items[i]!);
    } else {
      const scores = weights.map((text) => {
        if (text === undefined) return 0;
        const score = parseDouble(text.trim());
        if (score === undefined) {
          throw new CommandError("ERR One or more scores can't be converted into double");
        }
        return score;
      });
      const order = items.map((_, i) => i).sort((a, b) => {
        let result = scores[a]! - scores[b]!;
        if (Number.isNaN(result)) {
          result = scores[a]! < scores[b]! ? -1 : scores[a]! > scores[b]! ? 1 : 0;
        }
        if (result === 0) result = items[a]! < items[b]! ? -1 : items[a]! > items[b]! ? 1 : 0;
        return descending ? -result : result;
      });
      items = order.map((i) => items[i]!);
    }
  }
  const start = Math.max(0, Math.min(offset, items.length));
  const end = limit < 0 ? items.length : Math.min(items.length, start + limit);
  items = items.slice(start, end);
  const results: (string | undefined)[] = [];
  for (const item of items) {
    if (gets.length === 0) results.push(item);
    else for (const pattern of gets) results.push(lookupPattern(client, pattern, item));
  }
  if (target === undefined) {
    client.array(results.length);
    for (const result of results) client.bulkOrNull(result);
    return;
  }
  if (results.length === 0) return storeNothing(client, target);
  const list = new ListValue();
  for (const result of results) list.pushRight(result ?? "");
  db.put(target, list);
  db.touch(target, list);
  engine.pubsub.notify("l", "sortstore", target, db.index);
  engine.dirty += results.length - 1;
  client.int(results.length);
}

function sortKeys(args: string[]): number[] {
  const positions = [1];
  for (let i = 2; i < args.length - 1; i++) {
    const option = args[i]!.toLowerCase();
    // The argument of an option may be called "store" too.
    if (option === "store") positions[1] = ++i;
    else if (option === "by" || option === "get") i++;
  }
  return positions;
}

function flush(client: Caller, args: string[], all: boolean): void {
  const { engine } = client;
  if (args.length > 2 || (args.length === 2 && !/^(?:a?sync)$/i.test(args[1]!))) throw SYNTAX_ERROR;
  const dbs = all ? engine.dbs : [client.db];
  let count = 0;
  for (const db of dbs) count += db.clear();
  engine.tracking.invalidateAll();
  engine.dirty += count + 1;
  if (all && !engine.loading) engine.host!.flushed();
  client.ok();
}

function swapdb(client: Caller, args: string[]): void {
  const { engine } = client;
  for (const [at, which] of [[1, "first"], [2, "second"]] as const) {
    integer(args[at]!, new CommandError(`ERR invalid ${which} DB index`));
  }
  const a = dbOf(client, args[1]!);
  const b = dbOf(client, args[2]!);
  if (a !== b) {
    a.touchWatched(b);
    b.touchWatched(a);
    if (engine.snapshot !== null) {
      engine.snapshot.beforeClear(a);
      engine.snapshot.beforeClear(b);
    }
    [a.dict, b.dict] = [b.dict, a.dict];
    [a.expires, b.expires] = [b.expires, a.expires];
    [a.expiringHashes, b.expiringHashes] = [b.expiringHashes, a.expiringHashes];
    [a.bytes, b.bytes] = [b.bytes, a.bytes];
    [a.averageTtl, b.averageTtl] = [b.averageTtl, a.averageTtl];
    for (const db of [a, b]) {
      for (const key of db.blocked.keys()) {
        if (db.dict.has(key)) engine.blocking.readyKeys.push({ db, key });
      }
    }
    engine.tracking.invalidateAll();
  }
  engine.dirty++;
  client.ok();
}

function memory(client: Caller, args: string[]): void {
  const { db } = client;
  for (let i = 3; i < args.length; i += 2) {
    if (args[i]!.toLowerCase() !== "samples" || args[i + 1] === undefined) throw SYNTAX_ERROR;
    if (integer(args[i + 1]!) < 0) throw SYNTAX_ERROR;
  }
  const value = db.peek(args[2]!);
  if (value === undefined) return client.null();
  client.int(KEY_OVERHEAD + args[2]!.length + sizeOfValue(value));
}

/** MEMORY USAGE. */
export const memoryUsage = memory;

/** The table. */
export const KEY_COMMANDS: readonly CommandRow[] = [
  ["del", -2, "w", ALL_KEYS, del, "Deletes keys"],
  ["unlink", -2, "wF", ALL_KEYS, del, "Deletes keys; memory goes later"],
  ["exists", -2, "rF", ALL_KEYS, (c, a) => exists(c, a, false), "How many of the keys exist"],
  [
    "expire",
    -3,
    "wF",
    ONE_KEY,
    (c, a) => expire(c, a, true, true),
    "Gives a key some seconds to live",
  ],
  [
    "pexpire",
    -3,
    "wF",
    ONE_KEY,
    (c, a) => expire(c, a, false, true),
    "Gives a key some milliseconds to live",
  ],
  [
    "expireat",
    -3,
    "wF",
    ONE_KEY,
    (c, a) => expire(c, a, true, false),
    "Lets a key live until a second",
  ],
  [
    "pexpireat",
    -3,
    "wF",
    ONE_KEY,
    (c, a) => expire(c, a, false, false),
    "Lets a key live until a millisecond",
  ],
  ["ttl", 2, "rF", ONE_KEY, (c, a) => ttl(c, a, true, true), "Seconds that a key has left"],
  ["pttl", 2, "rF", ONE_KEY, (c, a) => ttl(c, a, false, true), "Milliseconds that a key has left"],
  [
    "expiretime",
    2,
    "rF",
    ONE_KEY,
    (c, a) => ttl(c, a, true, false),
    "Second at which a key expires",
  ],
  [
    "pexpiretime",
    2,
    "rF",
    ONE_KEY,
    (c, a) => ttl(c, a, false, false),
    "Millisecond at which a key expires",
  ],
  ["persist", 2, "wF", ONE_KEY, persist, "Takes the expiry from a key"],
  ["keys", 2, "rd", NO_KEYS, keys, "Keys that match a pattern"],
  ["scan", -2, "r", NO_KEYS, scan, "Walks over the keys"],
  ["randomkey", 1, "r", NO_KEYS, (c) => randomkey(c), "A random key"],
  ["type", 2, "rF", ONE_KEY, (c, a) => {
    const value = c.db.peek(a[1]!);
    c.simple(value === undefined ? "none" : typeOf(value));
  }, "Type of a key"],
  ["rename", 3, "w", TWO_KEYS, (c, a) => rename(c, a, false), "Renames a key"],
  [
    "renamenx",
    3,
    "wF",
    TWO_KEYS,
    (c, a) => rename(c, a, true),
    "Renames a key unless the new name exists",
  ],
  ["move", 3, "wF", ONE_KEY, move, "Moves a key to another database"],
  ["copy", -3, "wm", TWO_KEYS, copy, "Copies a key"],
  ["touch", -2, "rF", ALL_KEYS, (c, a) => exists(c, a, true), "Counts keys and marks them as used"],
  ["dump", 2, "r", ONE_KEY, dump, "Serialised form of a key"],
  ["restore", -4, "wmd", ONE_KEY, restore, "Makes a key from its serialised form"],
  [
    "restore-asking",
    -4,
    "wmd",
    ONE_KEY,
    restore,
    "Makes a key from its serialised form (internal)",
  ],
  ["sort", -2, "wmkd", ONE_KEY, sort, "Sorts a list, set or sorted set", sortKeys],
  ["sort_ro", -2, "rkd", ONE_KEY, sort, "Sorts a list, set or sorted set, without storing"],
  ["object", -2, "", NO_KEYS, (c) => c.error("ERR syntax error"), "How a key is stored"],
  ["flushdb", -1, "wd", NO_KEYS, (c, a) => flush(c, a, false), "Deletes all keys of the database"],
  ["flushall", -1, "wd", NO_KEYS, (c, a) => flush(c, a, true), "Deletes all keys of all databases"],
  ["swapdb", 3, "wFd", NO_KEYS, swapdb, "Exchanges two databases"],
  ["dbsize", 1, "rF", NO_KEYS, (c) => c.int(c.db.size), "Number of keys"],
];

/** Subcommands of OBJECT. */
export const OBJECT_COMMANDS: readonly CommandRow[] = [
  ["encoding", 3, "r", SECOND_KEY, objectInfo, "Encoding of a key's value"],
  ["freq", 3, "r", SECOND_KEY, objectInfo, "Access frequency of a key"],
  ["idletime", 3, "r", SECOND_KEY, objectInfo, "Seconds since a key was used"],
  ["refcount", 3, "r", SECOND_KEY, objectInfo, "References to a key's value"],
  helpRow("OBJECT", [
    "ENCODING <key>",
    "    Encoding of the value.",
    "FREQ <key>",
    "    Access frequency of the key.",
    "IDLETIME <key>",
    "    Seconds since the key was used.",
    "REFCOUNT <key>",
    "    References to the value.",
  ]),
];
