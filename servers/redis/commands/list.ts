/** Commands on lists. */
import { type Caller, type CommandRow, NO_KEYS, ONE_KEY, TWO_KEYS } from "./caller.ts";
import type { Db } from "../_db.ts";
import { clampRange, integer, natural, timeout } from "./args.ts";
import { multiPopArguments, popFirst, shrunk } from "./_collections.ts";
import { OptionTable, valued } from "./_options.ts";
import { INT64_MAX, INT64_MIN, parseInteger } from "../data/numbers.ts";
import {
  CommandError,
  ListValue,
  NO_SUCH_KEY,
  OUT_OF_RANGE,
  SYNTAX_ERROR,
} from "../data/values.ts";

const NEGATIVE_COUNT = new CommandError("ERR COUNT can't be negative");
const NEGATIVE_MAXLEN = new CommandError("ERR MAXLEN can't be negative");

/** An end of a list, named by the event of adding there. */
type PushEvent = "lpush" | "rpush";

function createList(db: Db, key: string): ListValue {
  const list = new ListValue();
  db.put(key, list);
  return list;
}

/** Adds the elements of a request to its list, and returns the new length. */
function extend({ db, engine }: Caller, args: string[], list: ListValue, event: PushEvent): number {
  for (let i = 2; i < args.length; i++) {
    if (event === "lpush") list.pushLeft(args[i]!);
    else list.pushRight(args[i]!);
  }

  db.touch(args[1]!, list);
  engine.dirty += args.length - 3;
  if (engine.pubsub.notifyFlags !== 0) engine.pubsub.notify("l", event, args[1]!, db.index);
  return list.length;
}

function push(client: Caller, args: string[], event: PushEvent): void {
  const list = client.db.writeList(args[1]!) ?? createList(client.db, args[1]!);
  client.int(extend(client, args, list, event));
}

function pushIfExists(client: Caller, args: string[], event: PushEvent): void {
  const list = client.db.writeList(args[1]!);
  client.int(list === undefined ? 0 : extend(client, args, list, event));
}

/** Deletes the key of a list that became empty; tells about the change. */
function afterPop(client: Caller, db: Db, key: string, list: ListValue, event: string): void {
  const { engine } = client;
  engine.pubsub.notify("l", event, key, db.index);
  shrunk(client, key, list, list.length);
}

function pop(client: Caller, args: string[], left: boolean): void {
  if (args.length > 3) {
    throw new CommandError(
      `ERR wrong number of arguments for '${client.engine.running.name}' command`,
    );
  }
  const { db } = client;
  const key = args[1]!;
  const counted = args.length === 3;
  const count = counted ? natural(args[2]!) : 1;
  const list = db.writeList(key);
  if (list === undefined) return counted ? client.nullArray() : client.null();
  if (counted) {
    const take = Math.min(count, list.length);
    client.array(take);
    if (take === 0) return;
    for (let i = 0; i < take; i++) client.bulk((left ? list.popLeft() : list.popRight())!);
  } else client.bulk((left ? list.popLeft() : list.popRight())!);
  afterPop(client, db, key, list, left ? "lpop" : "rpop");
}

function lrange(client: Caller, args: string[]): void {
  const start = integer(args[2]!);
  const stop = integer(args[3]!);
  const list = client.db.readList(args[1]!);
  const { first, last } = clampRange(start, stop, list?.length ?? 0);
  if (first > last) return client.array(0);
  client.array(last - first + 1);
  list!.forRange(first, last, (value) => client.bulk(value));
}

function lindex(client: Caller, args: string[]): void {
  const list = client.db.readList(args[1]!);
  if (list === undefined) return client.null();
  const index = integer(args[2]!);
  client.bulkOrNull(list.at(index < 0 ? list.length + index : index));
}

function lset(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const list = db.writeList(args[1]!);
  if (list === undefined) throw NO_SUCH_KEY;
  let index = integer(args[2]!);
  if (index < 0) index += list.length;
  if (index < 0 || index >= list.length) throw OUT_OF_RANGE;
  list.setAt(index, args[3]!);
  db.touch(args[1]!, list);
  engine.pubsub.notify("l", "lset", args[1]!, db.index);
  client.ok();
}

function linsert(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const where = args[2]!.toLowerCase();
  if (where !== "before" && where !== "after") throw SYNTAX_ERROR;
  const list = db.writeList(args[1]!);
  if (list === undefined) return client.int(0);
  if (!list.insert(args[3]!, args[4]!, where === "after")) return client.int(-1);
  db.touch(args[1]!, list);
  engine.pubsub.notify("l", "linsert", args[1]!, db.index);
  client.int(list.length);
}

function lrem(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const count = integer(args[2]!);
  const list = db.writeList(args[1]!);
  if (list === undefined) return client.int(0);
  const removed = list.remove(args[3]!, count === 0 ? Infinity : Math.abs(count), count < 0);
  if (removed > 0) {
    engine.pubsub.notify("l", "lrem", args[1]!, db.index);
    shrunk(client, args[1]!, list, list.length);
  }
  client.int(removed);
}

function ltrim(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const start = integer(args[2]!);
  const stop = integer(args[3]!);
  const list = db.writeList(args[1]!);
  if (list === undefined) return client.ok();
  const { first, last } = clampRange(start, stop, list.length);
  engine.pubsub.notify("l", "ltrim", args[1]!, db.index);
  if (first > last) {
    db.remove(args[1]!);
    engine.pubsub.notify("g", "del", args[1]!, db.index);
    db.touch(args[1]!);
  } else {
    list.trim(first, last);
    db.touch(args[1]!, list);
  }
  client.ok();
}

/** The options of LPOS. Without a count, the reply is one position and not an array. */
interface Search {
  rank: number;
  count?: number;
  maxComparisons: number;
}

function parseRank(text: string): number {
  if (text === "0") {
    throw new CommandError("ERR RANK can't be zero: 1 is the first match, and -1 the last");
  }
  if (text !== String(INT64_MIN)) return integer(text);
  throw new CommandError(
    `ERR value is out of range, value must between ${-INT64_MAX} and ${INT64_MAX}`,
  );
}

const SEARCH_OPTIONS = new OptionTable<Search>({
  count: valued("count", (text) => natural(text, NEGATIVE_COUNT) || Infinity),
  maxlen: valued("maxComparisons", (text) => natural(text, NEGATIVE_MAXLEN) || Infinity),
  rank: valued("rank", parseRank),
});

function lpos(client: Caller, args: string[]): void {
  const defaults = { rank: 1, maxComparisons: Infinity };
  const { rank, count, maxComparisons } = SEARCH_OPTIONS.read(client, args, 3, defaults);
  const items = [...client.db.readList(args[1]!) ?? []];

  const found: number[] = [];
  const back = rank < 0;
  let skip = Math.abs(rank) - 1;
  const wanted = count ?? 1;
  const limit = Math.min(maxComparisons, items.length);
  for (let n = 0; n < limit && found.length < wanted; n++) {
    const at = back ? items.length - 1 - n : n;
    if (items[at] !== args[2]) continue;
    if (skip > 0) skip--;
    else found.push(at);
  }

  if (count === undefined) {
    if (found.length === 0) client.null();
    else client.int(found[0]!);
    return;
  }
  client.array(found.length);
  for (const at of found) client.int(at);
}

function side(text: string): boolean {
  const where = text.toLowerCase();
  if (where === "left") return true;
  if (where === "right") return false;
  throw SYNTAX_ERROR;
}

/** Moves one element; undefined when the source is absent. */
function move(
  client: Caller,
  db: Db,
  source: string,
  target: string,
  fromLeft: boolean,
  toLeft: boolean,
): string | undefined {
  const { engine } = client;
  const from = db.writeList(source);
  if (from === undefined) return undefined;
  const to = db.writeList(target) ?? createList(db, target);
  const value = (fromLeft ? from.popLeft() : from.popRight())!;
  if (toLeft) to.pushLeft(value);
  else to.pushRight(value);
  engine.pubsub.notify("l", toLeft ? "lpush" : "rpush", target, db.index);
  db.touch(target, to);
  engine.pubsub.notify("l", fromLeft ? "lpop" : "rpop", source, db.index);
  shrunk(client, source, from, from.length);
  engine.dirty--; // a move counts as one change
  engine.running.rewritten = [
    engine.running.name.endsWith("rpoplpush")
      ? ["RPOPLPUSH", source, target]
      : ["LMOVE", source, target, fromLeft ? "left" : "right", toLeft ? "left" : "right"],
  ];
  return value;
}

function lmove(client: Caller, args: string[]): void {
  const pair = client.engine.running.name === "rpoplpush"
    ? [false, true]
    : [side(args[3]!), side(args[4]!)];
  client.bulkOrNull(move(client, client.db, args[1]!, args[2]!, pair[0]!, pair[1]!));
}

function blmove(client: Caller, args: string[]): void {
  const old = client.engine.running.name === "brpoplpush";
  const [fromLeft, toLeft] = old ? [false, true] : [side(args[3]!), side(args[4]!)];
  const wait = timeout(args[old ? 3 : 5]!);
  const { db, engine } = client;
  const attempt = (): boolean => {
    const value = move(client, db, args[1]!, args[2]!, fromLeft!, toLeft!);
    if (value === undefined) return false;
    client.bulk(value);
    return true;
  };
  if (attempt()) return;
  if (client.inExec) return client.null();
  engine.blocking.block(client, [args[1]!], wait, () => {
    const value = db.peek(args[1]!);
    if (!(value instanceof ListValue)) return false;
    return attempt();
  }, () => client.null());
}

function blockingPop(client: Caller, args: string[], left: boolean): void {
  const { db, engine } = client;
  const wait = timeout(args[args.length - 1]!);
  const keys = args.slice(1, -1);
  popFirst(client, keys, ListValue, wait, (key) => {
    const list = db.writeList(key);
    if (list === undefined) return false;
    client.array(2);
    client.bulk(key);
    client.bulk((left ? list.popLeft() : list.popRight())!);
    engine.running.rewritten = [[left ? "LPOP" : "RPOP", key]];
    afterPop(client, db, key, list, left ? "lpop" : "rpop");
    return true;
  });
}

function multiPop(client: Caller, args: string[], blocking: boolean): void {
  const { db, engine } = client;
  const { keys, end: left, count, wait } = multiPopArguments(client, args, blocking, side);
  popFirst(client, keys, ListValue, wait, (key) => {
    const list = db.writeList(key);
    if (list === undefined) return false;
    const number = Math.min(count, list.length);
    client.array(2);
    client.bulk(key);
    client.array(number);
    for (let i = 0; i < number; i++) client.bulk((left ? list.popLeft() : list.popRight())!);
    engine.running.rewritten = [[left ? "LPOP" : "RPOP", key, String(number)]];
    afterPop(client, db, key, list, left ? "lpop" : "rpop");
    return true;
  });
}

/** Positions of keys after a count at `at`. */
export function countedKeys(at: number): (args: string[]) => number[] | undefined {
  return (args) => {
    const count = parseInteger(args[at] ?? "");
    if (count === undefined || count <= 0 || at + count >= args.length) return undefined;
    return Array.from({ length: count }, (_, i) => at + 1 + i);
  };
}

/** The table. */
export const LIST_COMMANDS: readonly CommandRow[] = [
  ["lpush", -3, "wmF", ONE_KEY, (c, a) => push(c, a, "lpush"), "Adds to the head of a list"],
  ["rpush", -3, "wmF", ONE_KEY, (c, a) => push(c, a, "rpush"), "Adds to the tail of a list"],
  [
    "lpushx",
    -3,
    "wmF",
    ONE_KEY,
    (c, a) => pushIfExists(c, a, "lpush"),
    "Adds to the head of a list that exists",
  ],
  [
    "rpushx",
    -3,
    "wmF",
    ONE_KEY,
    (c, a) => pushIfExists(c, a, "rpush"),
    "Adds to the tail of a list that exists",
  ],
  ["lpop", -2, "wF", ONE_KEY, (c, a) => pop(c, a, true), "Takes from the head of a list"],
  ["rpop", -2, "wF", ONE_KEY, (c, a) => pop(c, a, false), "Takes from the tail of a list"],
  [
    "llen",
    2,
    "rF",
    ONE_KEY,
    (c, a) => c.int(c.db.readList(a[1]!)?.length ?? 0),
    "Length of a list",
  ],
  ["lrange", 4, "r", ONE_KEY, lrange, "A range of a list"],
  ["lindex", 3, "r", ONE_KEY, lindex, "An element of a list"],
  ["lset", 4, "wm", ONE_KEY, lset, "Replaces an element of a list"],
  ["linsert", 5, "wm", ONE_KEY, linsert, "Adds beside an element of a list"],
  ["lrem", 4, "w", ONE_KEY, lrem, "Removes equal elements of a list"],
  ["ltrim", 4, "w", ONE_KEY, ltrim, "Keeps a range of a list"],
  ["lpos", -3, "r", ONE_KEY, lpos, "Where an element is in a list"],
  ["lmove", 5, "wm", TWO_KEYS, lmove, "Moves an element between lists"],
  ["rpoplpush", 3, "wm", TWO_KEYS, lmove, "Moves an element from a tail to a head"],
  ["blmove", 6, "wmb", TWO_KEYS, blmove, "Moves an element between lists, waiting for one"],
  [
    "brpoplpush",
    4,
    "wmb",
    TWO_KEYS,
    blmove,
    "Moves an element from a tail to a head, waiting for one",
  ],
  [
    "blpop",
    -3,
    "wb",
    [1, -2, 1],
    (c, a) => blockingPop(c, a, true),
    "Takes from a head, waiting for an element",
  ],
  [
    "brpop",
    -3,
    "wb",
    [1, -2, 1],
    (c, a) => blockingPop(c, a, false),
    "Takes from a tail, waiting for an element",
  ],
  [
    "lmpop",
    -4,
    "wk",
    NO_KEYS,
    (c, a) => multiPop(c, a, false),
    "Takes elements from the first list that has any",
    countedKeys(1),
  ],
  [
    "blmpop",
    -5,
    "wkb",
    NO_KEYS,
    (c, a) => multiPop(c, a, true),
    "Takes elements from a list, waiting for some",
    countedKeys(2),
  ],
];
