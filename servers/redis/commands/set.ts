/** Commands on sets. */
import { ALL_KEYS, type Caller, type CommandRow, NO_KEYS, ONE_KEY, TWO_KEYS } from "./caller.ts";
import type { Db } from "../_db.ts";
import { integer, natural } from "./args.ts";
import { shrunk, storeNothing } from "./_collections.ts";
import { MAX_RANDOM, randomPositions } from "./hash.ts";
import { countedKeys } from "./list.ts";
import { isInt64, parseInteger } from "../data/numbers.ts";
import { scanTable } from "./_scan.ts";
import { CommandError, SetValue, SYNTAX_ERROR } from "../data/values.ts";

const NEGATIVE_LIMIT = new CommandError("ERR LIMIT can't be negative");

/** Adds a member and keeps track of the encoding that Redis would use. */
export function addMember(client: Caller, set: SetValue, member: string): boolean {
  if (!set.add(member)) return false;
  if (set.encoding !== "hashtable") updateEncoding(client, set, member);
  return true;
}

function updateEncoding(client: Caller, set: SetValue, member: string): void {
  const { config } = client.engine;
  const size = set.size;
  if (set.encoding === "intset") {
    if (isInt64(member)) {
      if (size > config.number("set-max-intset-entries")) {
        set.encoding = "hashtable";
      }
      return;
    }
    const longest = set.members().reduce((most, key) => Math.max(most, key.length), 0);
    set.encoding = size <= config.number("set-max-listpack-entries") &&
        longest <= config.number("set-max-listpack-value")
      ? "listpack"
      : "hashtable";
  } else if (
    size > config.number("set-max-listpack-entries") ||
    member.length > config.number("set-max-listpack-value")
  ) set.encoding = "hashtable";
}

function createSet(db: Db, key: string): SetValue {
  const set = new SetValue();
  db.put(key, set);
  return set;
}

/** Adds the members from `args[first]` on, with the effects of SADD. Returns how many were new. */
function addAll(
  client: Caller,
  key: string,
  existing: SetValue | undefined,
  args: string[],
  first: number,
): number {
  const { db, engine } = client;
  const set = existing ?? createSet(db, key);
  let added = 0;
  for (let i = first; i < args.length; i++) if (addMember(client, set, args[i]!)) added++;

  if (added > 0) {
    db.touch(key, set);
    engine.dirty += added - 1;
    engine.pubsub.notify("s", "sadd", key, db.index);
  }
  return added;
}

function sadd(client: Caller, args: string[]): void {
  client.int(addAll(client, args[1]!, client.db.writeSet(args[1]!), args, 2));
}

function removed(client: Caller, key: string, set: SetValue, event: string): void {
  const { db, engine } = client;
  engine.pubsub.notify("s", event, key, db.index);
  shrunk(client, key, set, set.size);
}

function srem(client: Caller, args: string[]): void {
  const set = client.db.writeSet(args[1]!);
  if (set === undefined) return client.int(0);
  let count = 0;
  for (let i = 2; i < args.length; i++) if (set.delete(args[i]!)) count++;
  if (count > 0) {
    removed(client, args[1]!, set, "srem");
    client.engine.dirty += count - 1;
  }
  client.int(count);
}

function smove(client: Caller, args: string[]): void {
  const [, source, target, member] = args as [string, string, string, string];
  const from = client.db.writeSet(source);
  // The type of the target matters only if there is a source.
  const to = from && client.db.writeSet(target);

  const isMember = from !== undefined && from.has(member);
  if (isMember && from !== to) {
    from.delete(member);
    removed(client, source, from, "srem");
    addAll(client, target, to, [member], 0);
  }
  client.int(Number(isMember));
}

function smismember(client: Caller, args: string[]): void {
  const set = client.db.readSet(args[1]!);
  client.array(args.length - 2);
  for (let i = 2; i < args.length; i++) client.int(set?.has(args[i]!) ? 1 : 0);
}

/** Members as SMEMBERS gives them: integers in order. */
export function orderedMembers(set: SetValue): readonly string[] {
  if (set.encoding !== "intset") return set.members();
  return [...set.members()].sort((a, b) => {
    if (a.length < 16 && b.length < 16) return Number(a) - Number(b);
    return BigInt(a) < BigInt(b) ? -1 : 1;
  });
}

function reply(client: Caller, members: readonly string[]): void {
  client.set(members.length);
  for (const member of members) client.bulk(member);
}

function popSome(set: SetValue, count: number): string[] {
  const taken: string[] = [];
  while (taken.length < count) taken.push(set.pop());
  return taken;
}

function spop(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const key = args[1]!;
  if (args.length > 3) throw SYNTAX_ERROR;
  const counted = args.length === 3;
  const count = counted ? natural(args[2]!) : 1;
  const set = db.writeSet(key);
  if (set === undefined) return counted ? client.set(0) : client.null();
  if (count === 0) return client.set(0);
  const takesAll = count >= set.size;
  const taken = takesAll ? orderedMembers(set) : popSome(set, count);
  engine.pubsub.notify("s", "spop", key, db.index);
  if (takesAll) {
    db.remove(key);
    engine.pubsub.notify("g", "del", key, db.index);
    engine.running.rewritten = counted
      ? [[engine.effects.deletion, key]]
      : [["SREM", key, taken[0]!]];
    db.touch(key);
  } else {
    engine.running.rewritten = [];
    for (let i = 0; i < taken.length; i += 1024) {
      engine.running.rewritten.push(["SREM", key, ...taken.slice(i, i + 1024)]);
    }
    db.touch(key, set);
  }
  engine.dirty += taken.length - 1;
  if (counted) reply(client, taken);
  else client.bulk(taken[0]!);
}

function srandmember(client: Caller, args: string[]): void {
  if (args.length > 3) throw SYNTAX_ERROR;
  if (args.length === 2) return client.bulkOrNull(client.db.readSet(args[1]!)?.random());
  const count = integer(args[2]!);
  if (Math.abs(count) >= MAX_RANDOM) throw new CommandError("ERR value is out of range");
  const set = client.db.readSet(args[1]!);
  if (set === undefined || count === 0) return client.array(0);
  const positions = randomPositions(set.size, count);
  client.array(positions.length);
  const members = set.members();
  for (const at of positions) client.bulk(members[at]!);
}

function intersect(db: Db, keys: readonly string[], limit: number): string[] {
  const sets: SetValue[] = [];
  let missing = false;
  for (const key of keys) {
    const set = db.readSet(key);
    if (set === undefined) missing = true;
    else sets.push(set);
  }
  if (missing) return [];
  sets.sort((a, b) => a.size - b.size);
  const found: string[] = [];
  const others = sets.slice(1);
  for (const member of orderedMembers(sets[0]!)) {
    if (!others.every((set) => set.has(member))) continue;
    found.push(member);
    if (found.length === limit) break;
  }
  return found;
}

function union(db: Db, keys: readonly string[]): string[] {
  const all = new Set<string>();
  for (const key of keys) {
    const set = db.readSet(key);
    if (set !== undefined) { for (const member of orderedMembers(set)) all.add(member); }
  }
  return [...all];
}

function difference(db: Db, keys: readonly string[]): string[] {
  const sets = keys.map((key) => db.readSet(key));
  const first = sets[0];
  if (first === undefined) return [];
  const others = sets.slice(1).filter((set) => set !== undefined);
  return orderedMembers(first).filter((member) => !others.some((set) => set.has(member)));
}

type Operation = "sinter" | "sunion" | "sdiff";

function compute(db: Db, operation: Operation, keys: readonly string[]): string[] {
  if (operation === "sinter") return intersect(db, keys, 0);
  return operation === "sunion" ? union(db, keys) : difference(db, keys);
}

function store(client: Caller, args: string[], operation: Operation): void {
  const { db, engine } = client;
  const target = args[1]!;
  const members = compute(db, operation, args.slice(2));
  if (members.length === 0) return storeNothing(client, target);
  const set = new SetValue(members.length);
  for (const member of members) addMember(client, set, member);
  db.put(target, set);
  db.touch(target, set);
  engine.pubsub.notify("s", operation + "store", target, db.index);
  client.int(members.length);
}

function sintercard(client: Caller, args: string[]): void {
  const count = parseInteger(args[1]!);
  if (count === undefined || count <= 0) {
    throw new CommandError("ERR numkeys should be greater than 0");
  }
  if (count + 2 > args.length) {
    throw new CommandError("ERR Number of keys can't be greater than number of args");
  }
  let limit = 0;
  for (let i = count + 2; i < args.length; i++) {
    if (args[i]!.toLowerCase() === "limit" && args[i + 1] !== undefined) {
      limit = natural(args[++i]!, NEGATIVE_LIMIT);
    } else throw SYNTAX_ERROR;
  }
  client.int(intersect(client.db, args.slice(2, count + 2), limit).length);
}

function sscan(client: Caller, args: string[]): void {
  scanTable(
    client,
    args[2]!,
    args.slice(3),
    () => client.db.readSet(args[1]!),
    (set, visit: (member: string, item: undefined) => void) => {
      for (const member of orderedMembers(set)) visit(member, undefined);
    },
    (found, member) => found.push(member),
  );
}

function members(client: Caller, args: string[]): void {
  const set = client.db.readSet(args[1]!);
  reply(client, set === undefined ? [] : orderedMembers(set));
}

/** The table. */
export const SET_COMMANDS: readonly CommandRow[] = [
  ["sadd", -3, "wmF", ONE_KEY, sadd, "Adds members to a set"],
  ["srem", -3, "wF", ONE_KEY, srem, "Removes members of a set"],
  ["smove", 4, "wF", TWO_KEYS, smove, "Moves a member between sets"],
  [
    "sismember",
    3,
    "rF",
    ONE_KEY,
    (c, a) => c.int(c.db.readSet(a[1]!)?.has(a[2]!) ? 1 : 0),
    "Whether a set has a member",
  ],
  ["smismember", -3, "rF", ONE_KEY, smismember, "Which members a set has"],
  [
    "scard",
    2,
    "rF",
    ONE_KEY,
    (c, a) => c.int(c.db.readSet(a[1]!)?.size ?? 0),
    "Number of members of a set",
  ],
  ["smembers", 2, "r", ONE_KEY, members, "Members of a set"],
  ["spop", -2, "wF", ONE_KEY, spop, "Takes random members of a set"],
  ["srandmember", -2, "r", ONE_KEY, srandmember, "Random members of a set"],
  [
    "sinter",
    -2,
    "r",
    ALL_KEYS,
    (c, a) => reply(c, compute(c.db, "sinter", a.slice(1))),
    "Members that all sets share",
  ],
  [
    "sunion",
    -2,
    "r",
    ALL_KEYS,
    (c, a) => reply(c, compute(c.db, "sunion", a.slice(1))),
    "Members of any of the sets",
  ],
  [
    "sdiff",
    -2,
    "r",
    ALL_KEYS,
    (c, a) => reply(c, compute(c.db, "sdiff", a.slice(1))),
    "Members of the first set only",
  ],
  [
    "sinterstore",
    -3,
    "wm",
    ALL_KEYS,
    (c, a) => store(c, a, "sinter"),
    "Stores the members that all sets share",
  ],
  [
    "sunionstore",
    -3,
    "wm",
    ALL_KEYS,
    (c, a) => store(c, a, "sunion"),
    "Stores the members of any of the sets",
  ],
  [
    "sdiffstore",
    -3,
    "wm",
    ALL_KEYS,
    (c, a) => store(c, a, "sdiff"),
    "Stores the members of the first set only",
  ],
  [
    "sintercard",
    -3,
    "rk",
    NO_KEYS,
    sintercard,
    "Number of members that all sets share",
    countedKeys(1),
  ],
  ["sscan", -3, "r", ONE_KEY, sscan, "Walks over the members of a set"],
];
