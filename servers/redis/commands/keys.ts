/** Commands on keys of any type. */
import { helpRow } from "./help.ts";
import { ALL_KEYS, type Caller, type CommandRow, NO_KEYS, ONE_KEY, SECOND_KEY } from "./caller.ts";
import { encodingOf } from "./_encoding.ts";
import { type Db, KEY_OVERHEAD, sizeOfValue } from "../_db.ts";
import { lfuDecay } from "../_access.ts";
import { integer } from "./args.ts";
import { globMatch, isLiteral } from "../_glob.ts";
import { isInt64, parseInteger } from "../data/numbers.ts";
import { parseCursor, scanOptions } from "./_scan.ts";
import { CommandError, SYNTAX_ERROR, typeOf } from "../data/values.ts";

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
    a.exchangeWith(b);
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
  ["keys", 2, "rd", NO_KEYS, keys, "Keys that match a pattern"],
  ["scan", -2, "r", NO_KEYS, scan, "Walks over the keys"],
  ["randomkey", 1, "r", NO_KEYS, (c) => randomkey(c), "A random key"],
  ["type", 2, "rF", ONE_KEY, (c, a) => {
    const value = c.db.peek(a[1]!);
    c.simple(value === undefined ? "none" : typeOf(value));
  }, "Type of a key"],
  ["touch", -2, "rF", ALL_KEYS, (c, a) => exists(c, a, true), "Counts keys and marks them as used"],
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
