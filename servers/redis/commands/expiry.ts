/** The commands that read and change the expiry of a key, and the effects that others share with them. */
import { type Caller, type CommandRow, ONE_KEY } from "./caller.ts";
import { integer } from "./args.ts";
import { type Option, OptionTable } from "./_options.ts";
import { INT64_MAX, INT64_MIN, wireTime } from "../data/numbers.ts";
import { CommandError } from "../data/values.ts";

/** The replies of TTL and its relatives that are not times. */
const NO_KEY = -2;
const NO_TTL = -1;

/** The way in which a command states a time. */
interface Scale {
  readonly unitMs: number;
  readonly zero: (now: number) => number;
}

const SECONDS_LEFT: Scale = { unitMs: 1000, zero: (now) => now };
const MS_LEFT: Scale = { unitMs: 1, zero: (now) => now };
const EPOCH_SECONDS: Scale = { unitMs: 1000, zero: () => 0 };
const EPOCH_MS: Scale = { unitMs: 1, zero: () => 0 };

/** Tells whether a new expiry deletes its key at once. In a replay it does not: the log has the deletion. */
export function isDue({ engine }: Caller, at: number): boolean {
  return at <= engine.now && !engine.isReplaying;
}

function announce({ db, engine }: Caller, key: string, event: string, effect: string[]): void {
  engine.running.rewritten = [effect];
  db.touch(key);
  engine.pubsub.notify("g", event, key, db.index);
}

/** Deletes a key, if it exists, in place of giving it an expiry that is due. */
export function discard(client: Caller, key: string): void {
  if (client.db.remove(key)) announce(client, key, "del", [client.engine.effects.deletion, key]);
}

/** Lets an existing key live until a time in epoch milliseconds. */
export function expireAt(client: Caller, key: string, at: number): void {
  if (isDue(client, at)) return discard(client, key);
  client.db.setExpiry(key, at);
  announce(client, key, "expire", ["PEXPIREAT", key, String(wireTime(at))]);
}

/** Lets a live key stay, and returns whether it had an expiry. */
export function makePersistent(client: Caller, key: string): boolean {
  const hadExpiry = client.db.dropExpiry(key);
  if (hadExpiry) announce(client, key, "persist", ["PERSIST", key]);
  return hadExpiry;
}

/** A test of a key's expiry, which is `Infinity` if it has none, against the new one. */
type Condition = (current: number, wanted: number) => boolean;

const NX: Condition = (current) => current === Infinity;
const XX: Condition = (current) => current < Infinity;
const GT: Condition = (current, wanted) => wanted > current;
const LT: Condition = (current, wanted) => wanted < current;

function requiring(condition: Condition): Option<Condition[]> {
  return { operands: 0, apply: (conditions) => conditions.push(condition) };
}

const CONDITIONS = new OptionTable(
  { nx: requiring(NX), xx: requiring(XX), gt: requiring(GT), lt: requiring(LT) },
  (word) => new CommandError(`ERR Unsupported option ${word}`),
);

const CONFLICTS = [
  { condition: NX, excluded: [XX, GT, LT], names: "NX and XX, GT or LT" },
  { condition: GT, excluded: [LT], names: "GT and LT" },
];

function checkConflicts(given: Condition[]): void {
  for (const { condition, excluded, names } of CONFLICTS) {
    if (given.includes(condition) && excluded.some((other) => given.includes(other))) {
      throw new CommandError(`ERR ${names} options at the same time are not compatible`);
    }
  }
}

/** Reads a time as epoch milliseconds. @throws the reply. */
function readTime({ engine }: Caller, text: string, { unitMs, zero }: Scale): number {
  const origin = zero(engine.now);
  const at = origin + integer(text) * unitMs;
  if (Number.isSafeInteger(at)) return at;

  // A double is too coarse to tell whether so remote a time is still an int64.
  const distanceMs = BigInt(text) * BigInt(unitMs);
  const exact = BigInt(origin) + distanceMs;
  if (distanceMs >= INT64_MIN && exact <= INT64_MAX) return Number(exact);
  throw new CommandError(`ERR invalid expire time in '${engine.running.name}' command`);
}

function expire(client: Caller, args: string[], scale: Scale): void {
  const { db } = client;
  const key = args[1]!;
  const conditions = CONDITIONS.read(client, args, 3, []);
  if (conditions.length > 1) checkConflicts(conditions);
  const at = readTime(client, args[2]!, scale);

  const applies = db.write(key) !== undefined &&
    conditions.every((holds) => holds(db.expires.get(key) ?? Infinity, at));
  if (applies) expireAt(client, key, at);
  client.int(Number(applies));
}

function ttl(client: Caller, args: string[], { unitMs, zero }: Scale): void {
  const { db, engine } = client;
  const exists = db.read(args[1]!, false) !== undefined;
  const at = exists ? db.expires.get(args[1]!) : undefined;
  if (at === undefined) client.int(exists ? NO_TTL : NO_KEY);
  else client.int(wireTime(Math.round((at - zero(engine.now)) / unitMs)));
}

function persist(client: Caller, args: string[]): void {
  const key = args[1]!;
  client.int(Number(client.db.write(key) !== undefined && makePersistent(client, key)));
}

/** The table. */
export const EXPIRY_COMMANDS: readonly CommandRow[] = [
  [
    "expire",
    -3,
    "wF",
    ONE_KEY,
    (c, a) => expire(c, a, SECONDS_LEFT),
    "Gives a key some seconds to live",
  ],
  [
    "pexpire",
    -3,
    "wF",
    ONE_KEY,
    (c, a) => expire(c, a, MS_LEFT),
    "Gives a key some milliseconds to live",
  ],
  [
    "expireat",
    -3,
    "wF",
    ONE_KEY,
    (c, a) => expire(c, a, EPOCH_SECONDS),
    "Lets a key live until a second",
  ],
  [
    "pexpireat",
    -3,
    "wF",
    ONE_KEY,
    (c, a) => expire(c, a, EPOCH_MS),
    "Lets a key live until a millisecond",
  ],
  ["ttl", 2, "rF", ONE_KEY, (c, a) => ttl(c, a, SECONDS_LEFT), "Seconds that a key has left"],
  ["pttl", 2, "rF", ONE_KEY, (c, a) => ttl(c, a, MS_LEFT), "Milliseconds that a key has left"],
  [
    "expiretime",
    2,
    "rF",
    ONE_KEY,
    (c, a) => ttl(c, a, EPOCH_SECONDS),
    "Second at which a key expires",
  ],
  [
    "pexpiretime",
    2,
    "rF",
    ONE_KEY,
    (c, a) => ttl(c, a, EPOCH_MS),
    "Millisecond at which a key expires",
  ],
  ["persist", 2, "wF", ONE_KEY, persist, "Takes the expiry from a key"],
];
