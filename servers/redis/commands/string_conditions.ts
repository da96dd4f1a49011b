/** The commands of Redis 8.4 and 8.8 that change strings only on a condition. */
import { type Caller, type CommandRow, NO_KEYS, ONE_KEY } from "./caller.ts";
import { absoluteExpiry, compares, isComparison, isExpiryOption } from "./_set_options.ts";
import { LongDouble } from "../data/long_double.ts";
import {
  INT64_MAX,
  INT64_MIN,
  parseBigInteger,
  parseDouble,
  parseInteger,
  wireTime,
} from "../data/numbers.ts";
import {
  BytesValue,
  CommandError,
  NOT_FLOAT,
  NOT_INTEGER,
  SYNTAX_ERROR,
  toBytes,
  typeOf,
} from "../data/values.ts";
import { xxh3 } from "../data/xxh3.ts";

function digest(client: Caller, args: string[]): void {
  const value = client.db.read(args[1]!);
  if (value === undefined) return client.null();
  const bytes = value instanceof BytesValue
    ? value.view()
    : toBytes(client.db.readStringOf(value)!);
  client.bulk(xxh3(bytes));
}

function remove({ db, engine }: Caller, key: string): void {
  if (!db.remove(key)) return;
  db.touch(key);
  engine.running.rewritten = [[engine.effects.deletion, key]];
  engine.pubsub.notify("g", "del", key, db.index);
}

function delex(client: Caller, args: string[]): void {
  if (args.length !== 2 && args.length !== 4) {
    throw new CommandError("ERR wrong number of arguments for 'delex' command");
  }
  const value = client.db.peek(args[1]!);
  if (value === undefined) return client.int(0);

  const option = args[2]?.toLowerCase();
  if (option !== undefined) {
    if (typeOf(value) !== "string") {
      throw new CommandError("ERR Key should be of string type if conditions are specified");
    }
    if (!isComparison(option)) {
      throw new CommandError("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
    }
    if (!compares(option, args[3]!, client.db.readStringOf(value))) return client.int(0);
  }
  remove(client, args[1]!);
  client.int(1);
}

/** The kinds of options. A request has at most one of each kind. */
const OPTION_KINDS: ReadonlyMap<string, string> = new Map([
  ...["ex", "px", "exat", "pxat", "keepttl", "persist"].map((name) => [name, "expiry"] as const),
  ...["nx", "xx"].map((name) => [name, "condition"] as const),
  ...["byint", "byfloat"].map((name) => [name, "increment"] as const),
]);

/** Reads options into their values by name; one without a value has "". */
function readOptions(
  words: readonly string[],
  flags: readonly string[],
  valued: readonly string[],
  { allowsRepeats = false } = {},
): Map<string, string> {
  const options = new Map<string, string>();
  const kinds = new Set<string>();
  for (let at = 0; at < words.length; at++) {
    const name = words[at]!.toLowerCase();
    const hasValue = isExpiryOption(name) || valued.includes(name);
    const value = hasValue ? words[++at] : flags.includes(name) ? "" : undefined;
    const kind = OPTION_KINDS.get(name) ?? name;
    const isRepeat = allowsRepeats && options.has(name);
    if (value === undefined || kinds.has(kind) && !isRepeat) throw SYNTAX_ERROR;
    kinds.add(kind);
    options.set(name, value);
  }
  return options;
}

function expiryIn(client: Caller, options: ReadonlyMap<string, string>): number | undefined {
  const name = [...options.keys()].find(isExpiryOption);
  return name === undefined ? undefined : absoluteExpiry(client, name, options.get(name)!);
}

function msetexKeys(args: string[]): number[] | undefined {
  const count = parseInteger(args[1]!) ?? 0;
  if (count < 1 || 2 + 2 * count > args.length) return undefined;
  return Array.from({ length: count }, (_, i) => 2 + 2 * i);
}

function msetex(client: Caller, args: string[]): void {
  const { db, engine } = client;
  if ((parseInteger(args[1]!) ?? 0) < 1) throw new CommandError("ERR invalid numkeys value");
  const positions = msetexKeys(args);
  if (positions === undefined) throw new CommandError("ERR wrong number of key-value pairs");
  const end = 2 + 2 * positions.length;
  const options = readOptions(args.slice(end), ["nx", "xx", "keepttl"], [], {
    allowsRepeats: true,
  });
  const expiry = expiryIn(client, options);

  // Looking at each key also deletes one that has expired, whose TTL must not be kept.
  const present = positions.filter((at) => db.peek(args[at]!) !== undefined).length;
  if (options.has("nx") && present > 0 || options.has("xx") && present < positions.length) {
    return client.int(0);
  }

  for (const at of positions) {
    const key = args[at]!;
    db.replace(key, args[at + 1]!, options.has("keepttl"));
    if (expiry !== undefined) {
      db.setExpiry(key, expiry);
      engine.pubsub.notify("g", "expire", key, db.index);
    }
    db.touch(key);
    engine.pubsub.notify("$", "set", key, db.index);
  }
  if (expiry !== undefined) {
    engine.running.rewritten = [[...args.slice(0, end), "PXAT", String(wireTime(expiry))]];
  }
  client.int(1);
}

/** The numbers of INCREX: 64-bit integers, or long doubles. */
interface Arithmetic<T> {
  /** The end of the error for an option that is not such a number. */
  readonly expected: string;
  readonly badValue: CommandError;
  readonly event: string;
  /** The bounds, if no option narrows them. */
  readonly range: readonly [lowest: string, highest: string];
  parse(text: string): T | undefined;
  add(a: T, b: T): T;
  /** @throws the reply if the result is out of range. */
  subtract(a: T, b: T): T;
  isLess(a: T, b: T): boolean;
  reply(client: Caller, text: string): void;
}

const INTEGERS: Arithmetic<bigint> = {
  expected: "an integer or out of range",
  badValue: NOT_INTEGER,
  event: "incrby",
  range: [String(INT64_MIN), String(INT64_MAX)],
  parse: parseBigInteger,
  add: (a, b) => a + b,
  subtract(a, b) {
    if (BigInt.asIntN(64, a - b) === a - b) return a - b;
    throw new CommandError("ERR applied increment would overflow");
  },
  isLess: (a, b) => a < b,
  reply: (client, text) => client.raw(`:${text}\r\n`),
};

const FLOATS: Arithmetic<LongDouble> = {
  expected: "a valid float",
  badValue: NOT_FLOAT,
  event: "incrbyfloat",
  range: ["-inf", "inf"],
  parse(text) {
    const rough = parseDouble(text);
    if (rough === undefined) return undefined;
    return LongDouble.parse(text) ?? (rough < 0 ? LongDouble.MAX.negated() : LongDouble.MAX);
  },
  add: (a, b) => a.plus(b),
  subtract(a, b) {
    const difference = a.plus(b.negated());
    if (difference.isFinite) return difference;
    throw new CommandError("ERR applied increment would be Infinity");
  },
  isLess: (a, b) => a.isLess(b),
  reply: (client, text) => client.resp === 2 ? client.bulk(text) : client.raw(`,${text}\r\n`),
};

/** Stores the result of INCREX with the expiry that its options ask for. */
function storeSum(
  client: Caller,
  key: string,
  [text, event]: [string, string],
  expiry: number | "persist" | undefined,
): void {
  const { db, engine } = client;
  if (typeof expiry === "number" && expiry <= engine.now && !engine.isReplaying) {
    return remove(client, key);
  }

  db.put(key, text, true);
  engine.pubsub.notify("$", event, key, db.index);
  if (typeof expiry === "number") {
    db.setExpiry(key, expiry);
    engine.pubsub.notify("g", "expire", key, db.index);
  } else if (expiry === "persist" && db.dropExpiry(key)) {
    engine.pubsub.notify("g", "persist", key, db.index);
  }
  db.touch(key);

  const at = db.expiry(key);
  engine.running.rewritten = [[
    "SET",
    key,
    text,
    ...at === -1 ? [] : ["PXAT", String(wireTime(at))],
  ]];
}

function increment<T>(
  client: Caller,
  key: string,
  options: ReadonlyMap<string, string>,
  numbers: Arithmetic<T>,
): void {
  const read = (label: string, text: string): T => {
    const value = numbers.parse(text);
    if (value === undefined) throw new CommandError(`ERR ${label} is not ${numbers.expected}`);
    return value;
  };
  const by = read("Increment", options.get("byfloat") ?? options.get("byint") ?? "1");
  const lowest = read("LBOUND", options.get("lbound") ?? numbers.range[0]);
  const highest = read("UBOUND", options.get("ubound") ?? numbers.range[1]);
  if (numbers.isLess(highest, lowest)) {
    throw new CommandError("ERR LBOUND can't be greater than UBOUND");
  }
  const expiry = options.has("persist") ? "persist" : expiryIn(client, options);
  if (options.has("enx") && expiry === undefined) {
    throw new CommandError("ERR ENX flag requires an expiration");
  }

  const before = numbers.parse(client.db.writeString(key) ?? "0");
  if (before === undefined) throw numbers.badValue;
  const sum = numbers.add(before, by);
  const bounded = numbers.isLess(sum, lowest)
    ? lowest
    : numbers.isLess(highest, sum)
    ? highest
    : sum;
  const isApplied = bounded === sum || options.has("saturate");
  const after = isApplied ? bounded : before;
  const applied = numbers.subtract(after, before);

  if (isApplied) {
    const keepsExpiry = options.has("enx") && client.db.expiry(key) !== -1;
    storeSum(client, key, [String(after), numbers.event], keepsExpiry ? undefined : expiry);
  }
  client.array(2);
  numbers.reply(client, String(after));
  numbers.reply(client, String(applied));
}

function increx(client: Caller, args: string[]): void {
  const options = readOptions(
    args.slice(2),
    ["saturate", "persist", "enx"],
    ["byint", "byfloat", "lbound", "ubound"],
  );
  if (options.has("enx") && options.has("persist")) throw SYNTAX_ERROR;
  const by = options.get("byfloat");
  if (by === undefined) return increment(client, args[1]!, options, INTEGERS);

  if (/^[+-]?inf(?:inity)?$/i.test(by)) {
    throw new CommandError("ERR BYFLOAT increment cannot be Infinity");
  }
  increment(client, args[1]!, options, FLOATS);
}

/** The commands of Redis 8.4. */
export const CONDITIONAL_COMMANDS: readonly CommandRow[] = [
  ["digest", 2, "rF", ONE_KEY, digest, "Hash of a string, for the conditions of SET and DELEX"],
  ["delex", -2, "wF", ONE_KEY, delex, "Deletes a key, on a condition if asked"],
  ["msetex", -4, "wmk", NO_KEYS, msetex, "Stores several strings with one expiry", msetexKeys],
];

/** The commands of Redis 8.8. */
export const BOUNDED_COMMANDS: readonly CommandRow[] = [
  ["increx", -2, "wmF", ONE_KEY, increx, "Adds to a number within bounds, with an expiry if asked"],
];
