/** Commands on strings. */
import { ALL_KEYS, type Caller, type CommandRow, ONE_KEY, TWO_KEYS } from "./caller.ts";
import { bigInteger, clampInString, integer, isBackward } from "./args.ts";
import {
  absoluteExpiry,
  compares,
  isComparison,
  isExpiryOption,
  mayFollow,
} from "./_set_options.ts";
import { type Option, OptionTable } from "./_options.ts";
import { openBytes } from "./bitmap.ts";
import { discard, expireAt, isDue, makePersistent } from "./expiry.ts";
import { lcs } from "./lcs.ts";
import { LongDouble } from "../data/long_double.ts";
import { INT64_MAX, INT64_MIN, parseDouble, parseInteger, wireTime } from "../data/numbers.ts";
import {
  BytesValue,
  CommandError,
  NOT_FLOAT,
  NOT_INTEGER,
  SYNTAX_ERROR,
  toHeapString,
  type Value,
  writeLatin1,
  WRONG_TYPE,
} from "../data/values.ts";

const TOO_LONG = new CommandError("ERR string exceeds maximum allowed size (proto-max-bulk-len)");
const OVERFLOW = new CommandError("ERR increment or decrement would overflow");

function get(client: Caller, args: string[]): void {
  const value = client.db.read(args[1]!);
  if (typeof value === "string") client.bulk(value);
  else client.bulkOrNull(client.db.readStringOf(value));
}

function mayCompare({ engine }: Caller, option: string): boolean {
  return isComparison(option) &&
    (engine.has("8.4") || option === "ifeq" && engine.config.version.accepts("8.4"));
}

/** The options of SET, in lower case. Of one that is repeated, the last value counts. */
interface SetOptions {
  condition: string | undefined;
  comparison: string | undefined;
  operand: string;
  /** An option with a time, or KEEPTTL. */
  lifetime: string | undefined;
  time: string | undefined;
  wantOld: boolean;
}

function parseSetOptions(client: Caller, args: string[]): SetOptions {
  const options: SetOptions = {
    condition: undefined,
    comparison: undefined,
    operand: "",
    lifetime: undefined,
    time: undefined,
    wantOld: false,
  };
  for (let i = 3; i < args.length; i++) {
    const option = args[i]!.toLowerCase();
    const hasValue = i + 1 < args.length;
    const { condition, comparison, lifetime } = options;
    if (isExpiryOption(option) && hasValue && mayFollow(option, lifetime)) {
      options.lifetime = option;
      options.time = args[++i]!;
    } else if ((option === "nx" || option === "xx") && mayFollow(option, condition)) {
      options.condition = option;
    } else if (option === "get") options.wantOld = true;
    else if (option === "keepttl" && mayFollow(option, lifetime)) options.lifetime = option;
    else if (mayCompare(client, option) && hasValue && mayFollow(option, condition ?? comparison)) {
      options.comparison = option;
      options.operand = args[++i]!;
    } else throw SYNTAX_ERROR;
  }
  return options;
}

function set(client: Caller, args: string[]): void {
  const key = args[1]!;
  const value = args[2]!;
  const { db, engine } = client;
  if (args.length === 3) {
    db.put(key, value);
    db.touch(key);
    if (engine.pubsub.notifyFlags !== 0) engine.pubsub.notify("$", "set", key, db.index);
    client.ok();
    return;
  }

  const { condition, comparison, operand, lifetime, time, wantOld } = parseSetOptions(client, args);
  const keep = lifetime === "keepttl";
  const expiry = time === undefined ? 0 : absoluteExpiry(client, lifetime!, time);

  let old: string | undefined;
  if (wantOld || comparison !== undefined) old = db.readString(key);
  const exists = db.peek(key) !== undefined;
  if (
    (condition === "nx" && exists) || (condition === "xx" && !exists) ||
    (comparison !== undefined && !compares(comparison, operand, old))
  ) {
    if (wantOld) client.bulkOrNull(old);
    else client.null();
    return;
  }
  if (expiry > 0 && isDue(client, expiry)) {
    // It would be gone at once: what was there goes instead.
    if (exists) discard(client, key);
    if (wantOld) client.bulkOrNull(old);
    else client.ok();
    return;
  }
  db.replace(key, value, keep);
  if (expiry > 0) {
    db.setExpiry(key, expiry);
    // An expiry that is already absolute is propagated unchanged.
    if (lifetime !== "pxat" || comparison !== undefined) {
      engine.running.rewritten = [["SET", key, value, "PXAT", String(wireTime(expiry))]];
    }
  } else if (condition !== undefined || comparison !== undefined || wantOld) {
    engine.running.rewritten = [keep ? ["SET", key, value, "KEEPTTL"] : ["SET", key, value]];
  }
  db.touch(key);
  engine.pubsub.notify("$", "set", key, db.index);
  if (expiry > 0) engine.pubsub.notify("g", "expire", key, db.index);
  if (wantOld) client.bulkOrNull(old);
  else client.ok();
}

function setnx(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const key = args[1]!;
  if (db.peek(key) !== undefined) return client.int(0);
  db.put(key, args[2]!);
  db.touch(key);
  engine.pubsub.notify("$", "set", key, db.index);
  client.int(1);
}

function setWithExpiry(client: Caller, args: string[], seconds: boolean): void {
  const { db, engine } = client;
  const key = args[1]!;
  const expiry = absoluteExpiry(client, seconds ? "ex" : "px", args[2]!);
  db.put(key, args[3]!);
  db.setExpiry(key, expiry);
  db.touch(key);
  engine.running.rewritten = [["SET", key, args[3]!, "PXAT", String(wireTime(expiry))]];
  engine.pubsub.notify("$", "set", key, db.index);
  engine.pubsub.notify("g", "expire", key, db.index);
  client.ok();
}

function getset(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const key = args[1]!;
  const old = db.readString(key);
  db.put(key, args[2]!);
  db.touch(key);
  engine.running.rewritten = [["SET", key, args[2]!]];
  engine.pubsub.notify("$", "set", key, db.index);
  client.bulkOrNull(old);
}

function getdel(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const key = args[1]!;
  const old = db.readString(key);
  if (old !== undefined) {
    db.remove(key);
    db.touch(key);
    engine.running.rewritten = [["DEL", key]];
    engine.pubsub.notify("g", "del", key, db.index);
  }
  client.bulkOrNull(old);
}

/** The option of GETEX. It may be repeated, but not mixed with the others. */
interface Lifetime {
  option?: string;
  time?: string | undefined;
}

function lifetimeOption(option: string, operands: number): Option<Lifetime> {
  return {
    operands,
    when: (lifetime) => mayFollow(option, lifetime.option),
    apply(lifetime, [time]) {
      lifetime.option = option;
      lifetime.time = time;
    },
  };
}

const GETEX_OPTIONS = new OptionTable({
  ex: lifetimeOption("ex", 1),
  exat: lifetimeOption("exat", 1),
  persist: lifetimeOption("persist", 0),
  px: lifetimeOption("px", 1),
  pxat: lifetimeOption("pxat", 1),
});

function getex(client: Caller, args: string[]): void {
  const key = args[1]!;
  const { option, time } = GETEX_OPTIONS.read(client, args, 2, {});
  const value = client.db.readString(key);

  if (value !== undefined && option !== undefined) {
    if (time === undefined) makePersistent(client, key);
    else expireAt(client, key, absoluteExpiry(client, option, time));
  }
  client.bulkOrNull(value);
}

/** An item of an array, which needs a reply even if the heap has no room for it. */
function bulkOrError(client: Caller, value: BytesValue): void {
  try {
    client.bulk(value.toString());
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    client.error(error.message);
  }
}

function mget(client: Caller, args: string[]): void {
  client.array(args.length - 1);
  for (let i = 1; i < args.length; i++) {
    const value = client.db.read(args[i]!);
    if (typeof value === "string") client.bulk(value);
    else if (value instanceof BytesValue) bulkOrError(client, value);
    else client.null();
  }
}

function checkPairs({ engine }: Caller, args: string[]): void {
  if (args.length % 2 === 1) return;
  throw new CommandError(`ERR wrong number of arguments for '${engine.running.name}' command`);
}

function storePairs({ db, engine }: Caller, args: string[]): void {
  for (let at = 1; at < args.length; at += 2) {
    const key = args[at]!;
    db.put(key, args[at + 1]!);
    db.touch(key);
    engine.pubsub.notify("$", "set", key, db.index);
  }
}

function mset(client: Caller, args: string[]): void {
  checkPairs(client, args);
  storePairs(client, args);
  client.ok();
}

function msetnx(client: Caller, args: string[]): void {
  checkPairs(client, args);
  const keys = args.filter((_, at) => at % 2 === 1);
  const areAllNew = keys.every((key) => client.db.peek(key) === undefined);
  if (areAllNew) storePairs(client, args);
  client.int(Number(areAllNew));
}

function addTo(client: Caller, key: string, by: number | bigint): void {
  const { db, engine } = client;
  const current = db.writeString(key);
  const base = current === undefined ? 0 : parseInteger(current);
  if (base === undefined) throw NOT_INTEGER;
  let text: string;
  const quick = typeof by === "number" ? base + by : NaN;
  if (Number.isSafeInteger(quick) && Number.isSafeInteger(base)) text = "" + quick;
  else {
    const sum = BigInt(current ?? "0") + BigInt(by);
    if (sum > INT64_MAX || sum < INT64_MIN) throw OVERFLOW;
    text = sum.toString();
  }
  if (current === undefined) db.put(key, text);
  else db.put(key, text, true);
  db.touch(key);
  if (engine.pubsub.notifyFlags !== 0) engine.pubsub.notify("$", "incrby", key, db.index);
  client.raw(":" + text + "\r\n");
}

function incrby(client: Caller, args: string[]): void {
  const by = integer(args[2]!);
  addTo(client, args[1]!, Number.isSafeInteger(by) ? by : bigInteger(args[2]!));
}

function decrby(client: Caller, args: string[]): void {
  const by = bigInteger(args[2]!);
  if (by === INT64_MIN) throw new CommandError("ERR decrement would overflow");
  addTo(client, args[1]!, -by);
}

/** The sum of two float texts. @throws the reply. */
export function floatSum(base: string, by: string, baseError: string): string {
  if (parseDouble(base) === undefined) throw new CommandError(baseError);
  if (parseDouble(by) === undefined) throw NOT_FLOAT;
  const increment = LongDouble.parse(by);
  const sum = increment && LongDouble.parse(base)?.plus(increment);
  if (sum?.isFinite) return sum.toString();
  throw new CommandError("ERR increment would produce NaN or Infinity");
}

function incrbyfloat(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const key = args[1]!;
  const current = db.writeString(key);
  const text = floatSum(current ?? "0", args[2]!, "ERR value is not a valid float");
  db.put(key, text, true);
  db.touch(key);
  engine.running.rewritten = [["SET", key, text, "KEEPTTL"]];
  engine.pubsub.notify("$", "incrbyfloat", key, db.index);
  client.bulk(text);
}

function append(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const key = args[1]!;
  const value = db.write(key);
  let length: number;
  if (value === undefined) {
    db.put(key, args[2]!);
    length = args[2]!.length;
  } else if (value instanceof BytesValue) {
    const at = value.length;
    if (at + args[2]!.length > engine.maxBulkBytes) throw TOO_LONG;
    value.grow(at + args[2]!.length);
    writeLatin1(value.buffer, args[2]!, at);
    length = value.length;
  } else {
    const current = db.writeString(key)!;
    length = current.length + args[2]!.length;
    if (length > engine.maxBulkBytes) throw TOO_LONG;
    if (length > 1024) {
      const bytes = db.writeBytes(key)!;
      bytes.grow(length);
      writeLatin1(bytes.buffer, args[2]!, current.length);
    } else db.put(key, current + args[2]!, true);
  }
  db.touch(key, db.dict.get(key));
  engine.pubsub.notify("$", "append", key, db.index);
  client.int(length);
}

/** Returns a string as it is stored, without a copy; an absent key is empty. @throws the reply. */
function contentOf(value: Value = ""): string | BytesValue {
  if (typeof value === "string" || value instanceof BytesValue) return value;
  throw WRONG_TYPE;
}

function strlen(client: Caller, args: string[]): void {
  client.int(contentOf(client.db.read(args[1]!)).length);
}

function setrange(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const key = args[1]!;
  const offset = integer(args[2]!);
  const text = args[3]!;
  if (offset < 0) throw new CommandError("ERR offset is out of range");

  const { length } = contentOf(db.write(key));
  if (text === "") return client.int(length);
  const end = offset + text.length;
  if (end > engine.maxBulkBytes) throw TOO_LONG;

  const bytes = openBytes(client, key, end);
  writeLatin1(bytes.buffer, text, offset);
  db.touch(key, bytes);
  engine.pubsub.notify("$", "setrange", key, db.index);
  client.int(bytes.length);
}

function getrange(client: Caller, args: string[]): void {
  const start = integer(args[2]!);
  const stop = integer(args[3]!);
  const content = contentOf(client.db.read(args[1]!));

  const { first, last } = clampInString(start, stop, content.length);
  const end = isBackward(start, stop) ? first : last + 1;
  if (typeof content === "string") client.bulk(content.slice(first, end));
  else client.bulk(toHeapString(content.buffer.subarray(first, end)));
}

/** The table. */
export const STRING_COMMANDS: readonly CommandRow[] = [
  ["get", 2, "rF", ONE_KEY, get, "Value of a string"],
  ["set", -3, "wm", ONE_KEY, set, "Stores a string, on conditions and with an expiry if asked"],
  ["setnx", 3, "wmF", ONE_KEY, setnx, "Stores a string unless the key exists"],
  [
    "setex",
    4,
    "wm",
    ONE_KEY,
    (c, a) => setWithExpiry(c, a, true),
    "Stores a string that lives some seconds",
  ],
  [
    "psetex",
    4,
    "wm",
    ONE_KEY,
    (c, a) => setWithExpiry(c, a, false),
    "Stores a string that lives some milliseconds",
  ],
  ["getset", 3, "wmF", ONE_KEY, getset, "Stores a string and gives the old one"],
  ["getdel", 2, "wF", ONE_KEY, getdel, "Gives a string and deletes it"],
  ["getex", -2, "wF", ONE_KEY, getex, "Gives a string and changes its expiry"],
  ["mget", -2, "rF", ALL_KEYS, mget, "Values of several strings"],
  ["mset", -3, "wm", [1, -1, 2], mset, "Stores several strings"],
  ["msetnx", -3, "wm", [1, -1, 2], msetnx, "Stores several strings if none of the keys exists"],
  ["incr", 2, "wmF", ONE_KEY, (c, a) => addTo(c, a[1]!, 1), "Adds one to an integer"],
  ["decr", 2, "wmF", ONE_KEY, (c, a) => addTo(c, a[1]!, -1), "Takes one from an integer"],
  ["incrby", 3, "wmF", ONE_KEY, incrby, "Adds to an integer"],
  ["decrby", 3, "wmF", ONE_KEY, decrby, "Takes from an integer"],
  ["incrbyfloat", 3, "wmF", ONE_KEY, incrbyfloat, "Adds to a number"],
  ["append", 3, "wmF", ONE_KEY, append, "Adds to the end of a string"],
  ["strlen", 2, "rF", ONE_KEY, strlen, "Length of a string in bytes"],
  ["setrange", 4, "wm", ONE_KEY, setrange, "Overwrites a part of a string"],
  ["getrange", 4, "r", ONE_KEY, getrange, "A part of a string"],
  ["substr", 4, "r", ONE_KEY, getrange, "A part of a string (old name)"],
  ["lcs", -3, "r", TWO_KEYS, lcs, "Longest common subsequence of two strings"],
];
