/** Commands on hashes. */
import { type Caller, type CommandRow, ONE_KEY } from "./caller.ts";
import type { Db } from "../_db.ts";
import { bigInteger, integer } from "./args.ts";
import { shrunk } from "./_collections.ts";
import { floatSum } from "./string.ts";
import { INT64_MAX, INT64_MIN, isInt64, parseDouble } from "../data/numbers.ts";
import { CommandError, HashValue, SYNTAX_ERROR } from "../data/values.ts";
import { noteGrowth } from "./_encoding.ts";
import { scanTable, takeFlag } from "./_scan.ts";

/** A hash to write into, made when absent. */
function open(db: Db, key: string): HashValue {
  let hash = db.writeHash(key);
  if (hash === undefined) {
    hash = new HashValue();
    db.put(key, hash);
  }
  return hash;
}

/** The fields of an HSET. */
function fieldsOf(args: readonly string[]): string[] {
  return args.filter((_, at) => at >= 2 && at % 2 === 0);
}

function hset(client: Caller, args: string[]): void {
  const { db, engine } = client;
  if (args.length % 2 !== 0) {
    throw new CommandError(`ERR wrong number of arguments for '${engine.running.name}' command`);
  }
  const hash = open(db, args[1]!);
  let added = 0;
  for (let i = 2; i < args.length; i += 2) if (hash.set(args[i]!, args[i + 1]!)) added++;
  noteGrowth(client, hash, args, 2);
  if (hash.expiries !== undefined) {
    for (const field of fieldsOf(args)) {
      hash.expiries.delete(field);
    }
  }
  db.touch(args[1]!, hash);
  engine.dirty += (args.length - 2) / 2 - 1;
  if (engine.pubsub.notifyFlags !== 0) {
    engine.pubsub.notify("h", "hset", args[1]!, db.index, fieldsOf(args));
  }
  if (engine.running.name === "hmset") client.ok();
  else client.int(added);
}

function hsetnx(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const present = db.readHash(args[1]!)?.has(args[2]!) ?? false;
  if (present) return client.int(0);
  const hash = open(db, args[1]!);
  hash.set(args[2]!, args[3]!);
  noteGrowth(client, hash, args, 2);
  db.touch(args[1]!, hash);
  engine.pubsub.notify("h", "hset", args[1]!, db.index, [args[2]!]);
  client.int(1);
}

function hmget(client: Caller, args: string[]): void {
  const hash = client.db.readHash(args[1]!);
  client.array(args.length - 2);
  for (let i = 2; i < args.length; i++) client.bulkOrNull(hash?.get(args[i]!));
}

function hdel(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const key = args[1]!;
  const hash = db.writeHash(key);
  if (hash === undefined) return client.int(0);
  const removed: string[] = [];
  for (let i = 2; i < args.length; i++) if (hash.delete(args[i]!)) removed.push(args[i]!);
  if (removed.length > 0) {
    engine.pubsub.notify("h", "hdel", key, db.index, removed);
    shrunk(client, key, hash, hash.size);
    engine.dirty += removed.length - 1;
  }
  client.int(removed.length);
}

function hgetall(client: Caller, args: string[]): void {
  const hash = client.db.readHash(args[1]!);
  if (hash === undefined) return client.map(0);
  const { keys, values } = hash.entries();
  client.map(keys.length);
  for (let i = 0; i < keys.length; i++) {
    client.bulk(keys[i]!);
    client.bulk(values[i]!);
  }
}

function hincrby(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const by = bigInteger(args[3]!);
  const hash = open(db, args[1]!);
  const current = hash.get(args[2]!) ?? "0";
  if (!isInt64(current)) throw new CommandError("ERR hash value is not an integer");
  const sum = BigInt(current) + by;
  if (sum > INT64_MAX || sum < INT64_MIN) {
    throw new CommandError("ERR increment or decrement would overflow");
  }
  hash.set(args[2]!, sum.toString());
  noteGrowth(client, hash, [args[2]!], 0);
  db.touch(args[1]!, hash);
  engine.pubsub.notify("h", "hincrby", args[1]!, db.index, [args[2]!]);
  client.int(sum);
}

function hincrbyfloat(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const by = parseDouble(args[3]!);
  if (by === undefined) throw new CommandError("ERR value is not a valid float");
  if (!Number.isFinite(by)) throw new CommandError("ERR value is NaN or Infinity");
  const current = db.writeHash(args[1]!)?.get(args[2]!) ?? "0";
  const sum = floatSum(current, args[3]!, "ERR hash value is not a float");
  const hash = open(db, args[1]!);
  hash.set(args[2]!, sum);
  noteGrowth(client, hash, [args[2]!, sum], 0);
  db.touch(args[1]!, hash);
  engine.running.rewritten = [["HSET", args[1]!, args[2]!, sum]];
  const expiry = hash.expiries?.get(args[2]!);
  if (expiry !== undefined) {
    engine.running.rewritten.push([
      "HPEXPIREAT",
      args[1]!,
      String(expiry),
      "FIELDS",
      "1",
      args[2]!,
    ]);
  }
  engine.pubsub.notify("h", "hincrbyfloat", args[1]!, db.index, [args[2]!]);
  client.bulk(sum);
}

/** HRANDFIELD and ZRANDMEMBER. `flag` is the word that asks for the values too. */
export function randomEntries<Value>(
  client: Caller,
  args: string[],
  flag: string,
  read: () => { keys: readonly string[]; values: readonly Value[] } | undefined,
  reply: (value: Value) => void,
): void {
  if (args.length === 2) {
    const keys = read()?.keys;
    return client.bulkOrNull(keys?.[Math.floor(Math.random() * keys.length)]);
  }
  const count = integer(args[2]!);
  const withValues = args.length === 4;
  if (args.length > 4 || (withValues && args[3]!.toLowerCase() !== flag)) throw SYNTAX_ERROR;
  if (Math.abs(count) >= MAX_RANDOM) throw new CommandError("ERR value is out of range");
  const entries = read();
  if (entries === undefined || count === 0) return client.array(0);
  const positions = randomPositions(entries.keys.length, count);
  const nested = withValues && client.resp === 3;
  client.array(withValues && !nested ? positions.length * 2 : positions.length);
  for (const at of positions) {
    if (nested) client.array(2);
    client.bulk(entries.keys[at]!);
    if (withValues) reply(entries.values[at]!);
  }
}

function hrandfield(client: Caller, args: string[]): void {
  const read = () => client.db.readHash(args[1]!)?.entries();
  randomEntries(client, args, "withvalues", read, (value) => client.bulk(value));
}

/** Elements that one random command gives at most. */
export const MAX_RANDOM = 2 ** 27;

/** `count` distinct positions, or `-count` that may repeat, of `size`. */
export function randomPositions(size: number, count: number): number[] {
  const below = (limit: number) => Math.floor(Math.random() * limit);
  if (count < 0) return Array.from({ length: -count }, () => below(size));
  if (count >= size) return Array.from({ length: size }, (_, position) => position);

  // The first steps of a Fisher-Yates shuffle. Only the displaced positions are stored, so the cost
  // depends on the count and not on the size.
  const displaced = new Map<number, number>();
  return Array.from({ length: count }, (_, step) => {
    const slot = step + below(size - step);
    const drawn = displaced.get(slot) ?? slot;
    displaced.set(slot, displaced.get(step) ?? step);
    return drawn;
  });
}

function hscan(client: Caller, args: string[]): void {
  const rest = args.slice(3);
  const noValues = client.engine.config.version.accepts("7.4") && takeFlag(rest, "novalues");
  scanTable(
    client,
    args[2]!,
    rest,
    () => client.db.readHash(args[1]!),
    (hash, visit: (field: string, value: string) => void) => {
      const { keys, values } = hash.entries();
      keys.forEach((field, i) => visit(field, values[i]!));
    },
    (found, field, value) => noValues ? found.push(field) : found.push(field, value),
  );
}

function names(client: Caller, args: string[], which: "keys" | "values"): void {
  client.bulks(client.db.readHash(args[1]!)?.entries()[which] ?? []);
}

/** The table. */
export const HASH_COMMANDS: readonly CommandRow[] = [
  ["hset", -4, "wmF", ONE_KEY, hset, "Sets fields of a hash"],
  ["hmset", -4, "wmF", ONE_KEY, hset, "Sets fields of a hash (old name)"],
  ["hsetnx", 4, "wmF", ONE_KEY, hsetnx, "Sets a field of a hash unless it exists"],
  [
    "hget",
    3,
    "rF",
    ONE_KEY,
    (c, a) => c.bulkOrNull(c.db.readHash(a[1]!)?.get(a[2]!)),
    "A field of a hash",
  ],
  ["hmget", -3, "rF", ONE_KEY, hmget, "Fields of a hash"],
  ["hdel", -3, "wF", ONE_KEY, hdel, "Removes fields of a hash"],
  [
    "hlen",
    2,
    "rF",
    ONE_KEY,
    (c, a) => c.int(c.db.readHash(a[1]!)?.size ?? 0),
    "Number of fields of a hash",
  ],
  [
    "hstrlen",
    3,
    "rF",
    ONE_KEY,
    (c, a) => c.int(c.db.readHash(a[1]!)?.get(a[2]!)?.length ?? 0),
    "Length of a field's value",
  ],
  [
    "hexists",
    3,
    "rF",
    ONE_KEY,
    (c, a) => c.int(c.db.readHash(a[1]!)?.has(a[2]!) ? 1 : 0),
    "Whether a hash has a field",
  ],
  ["hkeys", 2, "r", ONE_KEY, (c, a) => names(c, a, "keys"), "Names of the fields of a hash"],
  ["hvals", 2, "r", ONE_KEY, (c, a) => names(c, a, "values"), "Values of the fields of a hash"],
  ["hgetall", 2, "r", ONE_KEY, hgetall, "Fields and values of a hash"],
  ["hincrby", 4, "wmF", ONE_KEY, hincrby, "Adds to an integer in a hash"],
  ["hincrbyfloat", 4, "wmF", ONE_KEY, hincrbyfloat, "Adds to a number in a hash"],
  ["hrandfield", -2, "r", ONE_KEY, hrandfield, "Random fields of a hash"],
  ["hscan", -3, "r", ONE_KEY, hscan, "Walks over the fields of a hash"],
];
