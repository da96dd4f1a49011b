/** The commands that bring a whole value, with its expiry, to another key, database or server. */
import { type Caller, type CommandRow, ONE_KEY, TWO_KEYS } from "./caller.ts";
import type { Db } from "../_db.ts";
import { lfuMinutes } from "../_access.ts";
import { integer } from "./args.ts";
import { flag, onlyIf, type Option, OptionTable, valued } from "./_options.ts";
import { wireTime } from "../data/numbers.ts";
import { dumpBytes, restoreValue } from "../rdb/dump.ts";
import { BytesValue, CommandError, ListValue, NO_SUCH_KEY, type Value } from "../data/values.ts";
import { discard, isDue } from "./expiry.ts";
import { dbOf } from "./keys.ts";

const SAME_OBJECT = new CommandError("ERR source and destination objects are the same");

/** A key in a database. */
interface Address {
  readonly db: Db;
  readonly key: string;
}

/** A key that has changed, and its keyspace event. */
type Change = readonly [address: Address, event: string];

/** Stores a value as a new key, in place of any that has its name, and reports the command's changes. */
function place(
  { db, key }: Address,
  value: Value,
  expiresAt: number | undefined,
  changes: Change[],
): void {
  const displaced = db.dict.get(key);
  db.remove(key);
  db.put(key, value);
  if (expiresAt !== undefined) db.setExpiry(key, expiresAt);

  for (const [address] of changes) address.db.touch(address.key);
  for (const [address, event] of changes) {
    db.engine.pubsub.notify("g", event, address.key, address.db.index);
  }
  db.noteOverwrite(key, displaced, value);
}

/** The outcome of a transfer: `absent` speaks of the source, and `taken` of the target. */
type Outcome = "done" | "absent" | "taken";

function isSame(a: Address, b: Address): boolean {
  return a.db === b.db && a.key === b.key;
}

/** Brings a key to another address. The verb begins the names of the events. */
function transfer(
  verb: "rename" | "move" | "copy",
  source: Address,
  target: Address,
  mayReplace: boolean,
): Outcome {
  const { db, key } = source;
  const value = verb === "copy" ? db.read(key) : db.write(key);
  if (value === undefined) return "absent";
  if (target.db.peek(target.key) !== undefined && !mayReplace) return "taken";

  const expiresAt = db.expires.get(key);
  const arrival: Change = [target, `${verb}_to`];
  if (verb === "copy") place(target, clone(value), expiresAt, [arrival]);
  else if (!isSame(source, target)) {
    db.remove(key);
    place(target, value, expiresAt, [[source, `${verb}_from`], arrival]);
  }
  return "done";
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

function changeName({ db }: Caller, args: string[], mayReplace: boolean): Outcome {
  const outcome = transfer("rename", { db, key: args[1]! }, { db, key: args[2]! }, mayReplace);
  if (outcome === "absent") throw NO_SUCH_KEY;
  return outcome;
}

function rename(client: Caller, args: string[]): void {
  changeName(client, args, true);
  client.ok();
}

function renamenx(client: Caller, args: string[]): void {
  client.int(Number(changeName(client, args, false) === "done"));
}

/** The target of MOVE or COPY. */
interface Destination extends Address {
  mayReplace?: boolean;
}

function send(client: Caller, verb: "move" | "copy", key: string, target: Destination): void {
  const source = { db: client.db, key };
  if (isSame(source, target)) throw SAME_OBJECT;
  client.int(Number(transfer(verb, source, target, target.mayReplace ?? false) === "done"));
}

function move(client: Caller, args: string[]): void {
  send(client, "move", args[1]!, { db: dbOf(client, args[2]!), key: args[1]! });
}

const COPY_OPTIONS = new OptionTable<Destination>({
  db: valued("db", (text, client) => dbOf(client, text)),
  replace: flag("mayReplace", true),
});

function copy(client: Caller, args: string[]): void {
  const target = COPY_OPTIONS.read(client, args, 3, { db: client.db, key: args[2]! });
  send(client, "copy", args[1]!, target);
}

function dump(client: Caller, args: string[]): void {
  const value = client.db.read(args[1]!);
  if (value === undefined) return client.null();
  client.bulkBytes(dumpBytes(value));
}

/** The past use of a restored key. A command states only one kind. */
interface Usage {
  kind: "idletime" | "freq";
  amount: number;
}

interface RestoreOptions {
  mayReplace?: boolean;
  isAbsolute?: boolean;
  usage?: Usage;
}

function usageOption(kind: Usage["kind"], max: number, error: string): Option<RestoreOptions> {
  const parse = (text: string): Usage => {
    const amount = integer(text);
    if (amount < 0 || amount > max) throw new CommandError(error);
    return { kind, amount };
  };
  return onlyIf(({ usage }) => usage === undefined || usage.kind === kind, valued("usage", parse));
}

const RESTORE_OPTIONS = new OptionTable<RestoreOptions>({
  absttl: flag("isAbsolute", true),
  freq: usageOption("freq", 255, "ERR Invalid FREQ value, must be >= 0 and <= 255"),
  idletime: usageOption("idletime", Infinity, "ERR Invalid IDLETIME value, must be >= 0"),
  replace: flag("mayReplace", true),
});

/** Sets a key's access word, if the eviction policy keeps that kind of usage. */
function setUsage({ db, engine }: Caller, key: string, { kind, amount }: Usage): void {
  if (engine.access.lfu !== (kind === "freq")) return;
  db.dict.meta![db.dict.find(key)] = kind === "freq"
    ? lfuMinutes(engine.now) << 8 | amount
    : Math.max(0, Math.floor(engine.now / 1000) - amount);
}

/** The greatest double that is an int64. */
const LATEST_EXPIRY = 2 ** 63 - 1024;

/** Reads the TTL of RESTORE, which counts from `origin`, as epoch milliseconds. Zero means no expiry. */
function readExpiry(text: string, origin: number): number | undefined {
  const ttlMs = integer(text);
  if (ttlMs < 0) throw new CommandError("ERR Invalid TTL value, must be >= 0");
  return ttlMs === 0 ? undefined : Math.min(origin + ttlMs, LATEST_EXPIRY);
}

function restore(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const key = args[1]!;
  const { mayReplace, isAbsolute, usage } = RESTORE_OPTIONS.read(client, args, 4, {});
  if (db.peek(key) !== undefined && !mayReplace) {
    throw new CommandError("BUSYKEY Target key name already exists.");
  }
  const expiresAt = readExpiry(args[2]!, isAbsolute ? 0 : engine.now);
  const value = restoreValue(args[3]!, engine.maxPayloadVersion);
  if (value === undefined) throw new CommandError("ERR DUMP payload version or checksum are wrong");

  if (expiresAt !== undefined && !isAbsolute) {
    const time = String(wireTime(expiresAt));
    engine.running.rewritten = [["RESTORE", key, time, ...args.slice(3), "ABSTTL"]];
  }

  const target = { db, key };
  if (isDue(client, expiresAt ?? Infinity)) discard(client, key);
  else {
    place(target, value, expiresAt, [[target, "restore"]]);
    if (usage !== undefined) setUsage(client, key, usage);
  }
  client.ok();
}

/** The table. */
export const TRANSFER_COMMANDS: readonly CommandRow[] = [
  ["rename", 3, "w", TWO_KEYS, rename, "Renames a key"],
  ["renamenx", 3, "wF", TWO_KEYS, renamenx, "Renames a key unless the new name exists"],
  ["move", 3, "wF", ONE_KEY, move, "Transfers a key between databases"],
  ["copy", -3, "wm", TWO_KEYS, copy, "Copies a key"],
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
];
