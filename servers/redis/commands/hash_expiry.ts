/** The commands of Redis 7.4 and 8.0 that name several fields of a hash, most of them for their TTLs. */
import { type Caller, type CommandRow, ONE_KEY } from "./caller.ts";
import { integer } from "./args.ts";
import { noteGrowth } from "./_encoding.ts";
import { shrunk } from "./_collections.ts";
import { parseInteger } from "../data/numbers.ts";
import { CommandError, HashValue } from "../data/values.ts";

/** The latest time at which a field can expire, in epoch milliseconds. */
const MAX_EXPIRY = 2 ** 46 - 1;
/** The replies for a field. */
const NO_FIELD = -2;
const NO_TTL = -1;
const REFUSED = 0;
const CHANGED = 1;
const DELETED = 2;

/** How a time is given, by the option that stands for it. */
type Unit = "ex" | "px" | "exat" | "pxat";
const UNITS: readonly string[] = ["ex", "px", "exat", "pxat"];

/** The options that a command takes before or after its fields. */
interface Grammar {
  /** The arguments for each field: 2 if it comes with a value. */
  readonly width: 1 | 2;
  readonly conditions: readonly string[];
  /** The option that excludes the units, if the command takes them. */
  readonly noExpiry?: "persist" | "keepttl";
  readonly badCount: string;
  readonly twoConditions?: string;
}

const EXPIRE_GRAMMAR: Grammar = {
  width: 1,
  conditions: ["nx", "xx", "gt", "lt"],
  badCount: "ERR Parameter `numFields` should be greater than 0",
  twoConditions: "ERR Multiple condition flags specified",
};
const GETEX_GRAMMAR: Grammar = {
  width: 1,
  conditions: [],
  noExpiry: "persist",
  badCount: "ERR invalid number of fields",
};
const SETEX_GRAMMAR: Grammar = {
  width: 2,
  conditions: ["fnx", "fxx"],
  noExpiry: "keepttl",
  badCount: "ERR invalid number of fields",
  twoConditions: "ERR Only one of FXX or FNX arguments can be specified",
};

interface Request {
  /** The fields, each followed by its value if the grammar says so. */
  items: string[];
  condition: string | undefined;
  /** A time in epoch milliseconds, or the grammar's option that excludes one. */
  expiry: number | "persist" | "keepttl" | undefined;
}

function readTime({ engine }: Caller, text: string, unit: Unit): number {
  const amount = integer(text);
  if (amount < 0) throw new CommandError("ERR invalid expire time, must be >= 0");
  const at = amount * (unit[0] === "e" ? 1_000 : 1) + (unit.endsWith("at") ? 0 : engine.now);
  if (at <= MAX_EXPIRY) return at;
  throw new CommandError(`ERR invalid expire time in '${engine.running.name}' command`);
}

/** Returns the items after the word `FIELDS`, which is at a position. */
function readItems(args: string[], at: number, { width, badCount, noExpiry }: Grammar): string[] {
  if (noExpiry === undefined && at + 2 >= args.length) {
    throw new CommandError("ERR FIELDS requires at least numfields and one field argument");
  }
  if (at + 1 === args.length) {
    throw new CommandError(`ERR wrong number of arguments for '${args[0]!.toLowerCase()}' command`);
  }
  const count = parseInteger(args[at + 1]!) ?? 0;
  if (count < 1) throw new CommandError(badCount);
  const end = at + 2 + count * width;
  if (end > args.length) throw new CommandError("ERR wrong number of arguments");
  return args.slice(at + 2, end);
}

/** Reads options and `FIELDS numfields field…`, which may come in any order. */
function readRequest(client: Caller, args: string[], from: number, grammar: Grammar): Request {
  const { conditions, noExpiry, twoConditions } = grammar;
  const request: Request = { items: [], condition: undefined, expiry: undefined };
  let hasTwoConditions = false;
  for (let at = from; at < args.length; at++) {
    const word = args[at]!.toLowerCase();
    if (word === "fields") {
      if (request.items.length > 0) {
        throw new CommandError("ERR FIELDS keyword specified multiple times");
      }
      request.items = readItems(args, at, grammar);
      at += 1 + request.items.length;
    } else if (conditions.includes(word)) {
      // HEXPIRE and its kin allow the same one twice, and HSETEX does not.
      const isAllowed = request.condition === word && noExpiry === undefined;
      hasTwoConditions ||= request.condition !== undefined && !isAllowed;
      request.condition = word;
    } else if (noExpiry !== undefined && (word === noExpiry || UNITS.includes(word))) {
      if (request.expiry !== undefined) {
        const names = `EX, PX, EXAT, PXAT or ${noExpiry.toUpperCase()}`;
        throw new CommandError(`ERR Only one of ${names} arguments can be specified`);
      }
      if (word === noExpiry) request.expiry = noExpiry;
      else if (++at === args.length) throw new CommandError("ERR missing expire time");
      else request.expiry = readTime(client, args[at]!, word as Unit);
    } else throw new CommandError(`ERR unknown argument: ${args[at]!}`);
  }

  if (hasTwoConditions) throw new CommandError(twoConditions);
  if (request.items.length === 0) throw new CommandError("ERR missing FIELDS argument");
  return request;
}

/** Reads `FIELDS numfields field…` of a command that has no options. */
function readFields(args: string[]): string[] {
  if (args[2]!.toLowerCase() !== "fields") {
    throw new CommandError("ERR Mandatory argument FIELDS is missing or not at the right position");
  }
  const count = parseInteger(args[3]!) ?? 0;
  if (count < 1) throw new CommandError("ERR Number of fields must be a positive integer");
  if (count !== args.length - 4) {
    throw new CommandError("ERR The `numfields` parameter must match the number of arguments");
  }
  return args.slice(4);
}

function fieldsClause(fields: readonly string[]): string[] {
  return ["FIELDS", String(fields.length), ...fields];
}

function hasPassed({ engine }: Caller, at: number): boolean {
  return at <= engine.now && !engine.isReplaying;
}

/** Gives a field an expiry, or deletes it if that has passed. */
function expireField(client: Caller, hash: HashValue, field: string, at: number): void {
  if (hasPassed(client, at)) hash.delete(field);
  else hash.expire(field, at);
}

/** Tells subscribers, files and replicas that fields were deleted. */
function deleted(client: Caller, key: string, hash: HashValue, fields: string[]): void {
  const { db, engine } = client;
  if (fields.length === 0) return;
  engine.pubsub.notify("h", "hdel", key, db.index, fields);
  engine.running.rewritten = [["HDEL", key, ...fields]];
  shrunk(client, key, hash, hash.size);
}

/** The same for fields that have gone through {@linkcode expireField}. */
function expiring(
  client: Caller,
  key: string,
  hash: HashValue,
  fields: string[],
  at: number,
): void {
  const { db, engine } = client;
  if (hasPassed(client, at)) return deleted(client, key, hash, fields);
  if (fields.length === 0) return;
  engine.pubsub.notify("h", "hexpire", key, db.index, fields);
  engine.running.rewritten = [["HPEXPIREAT", key, String(at), ...fieldsClause(fields)]];
  db.trackFields(key, hash);
  db.touch(key, hash);
}

/** The same for fields that have lost their expiry. */
function persisted({ db, engine }: Caller, key: string, hash: HashValue, fields: string[]): void {
  if (fields.length === 0) return;
  engine.pubsub.notify("h", "hpersist", key, db.index, fields);
  engine.running.rewritten = [["HPERSIST", key, ...fieldsClause(fields)]];
  db.touch(key, hash);
}

/** A field without an expiry counts as one that expires last. */
function isAllowed(
  condition: string | undefined,
  current: number | undefined,
  at: number,
): boolean {
  if (condition === "nx") return current === undefined;
  if (condition === "xx") return current !== undefined;
  if (condition === "gt") return at > (current ?? Infinity);
  return condition !== "lt" || at < (current ?? Infinity);
}

function hexpire(client: Caller, args: string[], unit: Unit): void {
  const key = args[1]!;
  const hash = client.db.writeHash(key);
  const at = readTime(client, args[2]!, unit);
  const { items, condition } = readRequest(client, args, 3, EXPIRE_GRAMMAR);

  const changed: string[] = [];
  client.array(items.length);
  for (const field of items) {
    if (!hash?.has(field)) client.int(NO_FIELD);
    else if (!isAllowed(condition, hash.expiries?.get(field), at)) client.int(REFUSED);
    else {
      expireField(client, hash, field, at);
      changed.push(field);
      client.int(hasPassed(client, at) ? DELETED : CHANGED);
    }
  }
  if (hash !== undefined) expiring(client, key, hash, changed, at);
}

function httl(client: Caller, args: string[], unit: Unit): void {
  const hash = client.db.readHash(args[1]!);
  const fields = readFields(args);
  const origin = unit.endsWith("at") ? 0 : client.engine.now;
  client.array(fields.length);
  for (const field of fields) {
    const at = hash?.expiries?.get(field);
    if (at === undefined) client.int(hash?.has(field) ? NO_TTL : NO_FIELD);
    else client.int(Math.ceil((at - origin) / (unit[0] === "e" ? 1_000 : 1)));
  }
}

function hpersist(client: Caller, args: string[]): void {
  const hash = client.db.writeHash(args[1]!);
  const fields = readFields(args);

  const changed: string[] = [];
  client.array(fields.length);
  for (const field of fields) {
    if (hash?.expiries?.delete(field)) {
      changed.push(field);
      client.int(CHANGED);
    } else client.int(hash?.has(field) ? NO_TTL : NO_FIELD);
  }
  if (hash !== undefined) persisted(client, args[1]!, hash, changed);
}

function hgetdel(client: Caller, args: string[]): void {
  const hash = client.db.writeHash(args[1]!);
  const fields = readFields(args);

  const changed: string[] = [];
  client.array(fields.length);
  for (const field of fields) {
    client.bulkOrNull(hash?.get(field));
    if (hash?.delete(field)) changed.push(field);
  }
  if (hash !== undefined) deleted(client, args[1]!, hash, changed);
}

function hgetex(client: Caller, args: string[]): void {
  const key = args[1]!;
  const hash = client.db.writeHash(key);
  const { items, expiry } = readRequest(client, args, 2, GETEX_GRAMMAR);

  const changed: string[] = [];
  client.array(items.length);
  for (const field of items) {
    const value = hash?.get(field);
    client.bulkOrNull(value);
    if (value === undefined || expiry === undefined) continue;
    if (typeof expiry === "number") expireField(client, hash!, field, expiry);
    else if (!hash!.expiries?.delete(field)) continue;
    changed.push(field);
  }

  if (hash === undefined) return;
  if (typeof expiry === "number") expiring(client, key, hash, changed, expiry);
  else persisted(client, key, hash, changed);
}

function hsetex(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const key = args[1]!;
  const { items, condition, expiry } = readRequest(client, args, 2, SETEX_GRAMMAR);
  const fields = items.filter((_, i) => i % 2 === 0);
  const found = db.writeHash(key);
  const hash = found ?? new HashValue();
  if (condition && fields.some((field) => hash.has(field) !== (condition === "fxx"))) {
    return client.int(0);
  }

  if (found === undefined) db.put(key, hash);
  for (const [i, field] of fields.entries()) {
    hash.set(field, items[2 * i + 1]!);
    if (typeof expiry === "number") expireField(client, hash, field, expiry);
    else if (expiry === undefined) hash.expiries?.delete(field);
  }
  noteGrowth(client, hash, items, 0);
  engine.pubsub.notify("h", "hset", key, db.index, fields);
  client.int(1);

  if (typeof expiry !== "number") return db.touch(key, hash);
  expiring(client, key, hash, fields, expiry);
  if (hasPassed(client, expiry)) return;
  const clause = ["FIELDS", String(fields.length), ...items];
  engine.running.rewritten = [["HSETEX", key, "PXAT", String(expiry), ...clause]];
}

function expireRow(name: string, unit: Unit, summary: string): CommandRow {
  return [name, -6, "wF", ONE_KEY, (client, args) => hexpire(client, args, unit), summary];
}

function ttlRow(name: string, unit: Unit, summary: string): CommandRow {
  return [name, -5, "rF", ONE_KEY, (client, args) => httl(client, args, unit), summary];
}

/** The commands of Redis 7.4. */
export const FIELD_EXPIRY_COMMANDS: readonly CommandRow[] = [
  expireRow("hexpire", "ex", "Lets fields of a hash live some seconds"),
  expireRow("hpexpire", "px", "Lets fields of a hash live some milliseconds"),
  expireRow("hexpireat", "exat", "Lets fields of a hash live until a time in seconds"),
  expireRow("hpexpireat", "pxat", "Lets fields of a hash live until a time in milliseconds"),
  ttlRow("httl", "ex", "Seconds that fields of a hash have left"),
  ttlRow("hpttl", "px", "Milliseconds that fields of a hash have left"),
  ttlRow("hexpiretime", "exat", "When fields of a hash expire, in seconds"),
  ttlRow("hpexpiretime", "pxat", "When fields of a hash expire, in milliseconds"),
  ["hpersist", -5, "wF", ONE_KEY, hpersist, "Removes the expiry of fields of a hash"],
];

/** The commands of Redis 8.0. */
export const FIELD_COMMANDS: readonly CommandRow[] = [
  ["hgetdel", -5, "wF", ONE_KEY, hgetdel, "Gives fields of a hash and removes them"],
  ["hgetex", -5, "wF", ONE_KEY, hgetex, "Gives fields of a hash and changes their expiry"],
  ["hsetex", -6, "wmF", ONE_KEY, hsetex, "Sets fields of a hash with an expiry"],
];
