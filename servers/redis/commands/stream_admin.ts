/** The commands that manage and inspect streams and their groups: XGROUP, XPENDING and XINFO. */
import { helpRow } from "./help.ts";
import { type Caller, type CommandRow, NO_KEYS, ONE_KEY, SECOND_KEY } from "./caller.ts";
import { integer } from "./args.ts";
import { producersInfo } from "./stream_producers.ts";
import { flag, onlyIf, type Option, OptionTable, valued } from "./_options.ts";
import { type Consumer, deliveriesOf, Group, type Pending } from "../data/stream_group.ts";
import { counterAt, formatId, MAX_ID, parseId } from "../data/stream_id.ts";
import { CommandError, NO_SUCH_KEY, StreamValue, SYNTAX_ERROR } from "../data/values.ts";
import {
  addConsumer,
  collect,
  hasTombstones,
  isCounting,
  parseBound,
  replyEntries,
  replyEntry,
} from "./stream.ts";

const NO_KEY = new CommandError(
  "ERR The XGROUP subcommand requires the key to exist. " +
    "Add MKSTREAM to XGROUP CREATE to make the stream too.",
);

/**
 * The number of entries that a group has yet to be given, if the counters can tell it. The rule is
 * Redis': see "Consumer group lag" in its page on XINFO GROUPS.
 */
function lagOf(stream: StreamValue, group: Group): number | undefined {
  const { added, entries } = stream;

  // Trimmed entries do not count: a group behind all that are left has just those to read.
  const start = entries.first() ?? MAX_ID + 1n;
  const isBehindAll = group.lastId < start && !hasTombstones(stream, start);
  if (added === 0) return 0;
  if (isBehindAll) return entries.size;

  const read = isCounting(stream, group) ? group.read : counterAt(stream, group.lastId);
  return read === -1 ? undefined : added - read;
}

/** Groups or consumers in the order in which Redis lists them. */
function byName<Item>(items: ReadonlyMap<string, Item>): [string, Item][] {
  return [...items].sort(([a], [b]) => a < b ? -1 : 1);
}

function consumersOf(group: Group): Consumer[] {
  return byName(group.consumers).map(([, consumer]) => consumer);
}

function groupNamed(stream: StreamValue, key: string, name: string): Group {
  const group = stream.groups.get(name);
  if (group === undefined) {
    throw new CommandError(`NOGROUP No such consumer group '${name}' for key name '${key}'`);
  }
  return group;
}

function badSubcommand([command, subcommand]: string[]): CommandError {
  return new CommandError(
    `ERR unknown subcommand or wrong number of arguments for '${subcommand}'. ` +
      `Try ${command!.toUpperCase()} HELP.`,
  );
}

/** A group's count of entries read, when it is not known. */
const UNKNOWN = -1;

interface GroupOptions {
  entriesRead?: number;
  makesStream?: boolean;
}

const ENTRIES_READ: Option<GroupOptions> = valued("entriesRead", (text) => {
  const count = integer(text);
  if (count < UNKNOWN) throw new CommandError("ERR value for ENTRIESREAD must be positive or -1");
  return count;
});
const CREATE_OPTIONS = new OptionTable<GroupOptions>(
  { entriesread: ENTRIES_READ, mkstream: flag("makesStream", true) },
  (_, args) => badSubcommand(args),
);
const SETID_OPTIONS = new OptionTable(
  { entriesread: ENTRIES_READ },
  (_, args) => badSubcommand(args),
);

/** The lengths of requests that have each option once. */
const MAX_CREATE_ARGUMENTS = 8;
const MAX_SETID_ARGUMENTS = 7;

/** The signs that XGROUP SETID takes in place of an ID, beside `$`. */
const EXTREME_IDS = new Map([["-", 0n], ["+", MAX_ID]]);

function positionIn(stream: StreamValue, text: string): bigint {
  return text === "$" ? stream.lastId : parseId(text, 0n);
}

function entriesReadOf({ engine }: Caller, stream: StreamValue, options: GroupOptions): number {
  const { entriesRead = UNKNOWN } = options;
  // A group cannot have read more than was ever added.
  return engine.has("8.4") ? Math.min(entriesRead, stream.added) : entriesRead;
}

function streamToChange({ db }: Caller, key: string): StreamValue {
  const stream = db.writeStream(key);
  if (stream === undefined) throw NO_KEY;
  return stream;
}

function groupToChange(
  client: Caller,
  args: string[],
): { key: string; stream: StreamValue; group: Group } {
  const key = args[2]!;
  const stream = streamToChange(client, key);
  return { key, stream, group: groupNamed(stream, key, args[3]!) };
}

function afterChange(
  { db, engine }: Caller,
  key: string,
  stream: StreamValue,
  event: string,
): void {
  db.touchMetadata(key, stream);
  engine.pubsub.notify("t", event, key, db.index);
}

function createGroup(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const [key, name, idText] = args.slice(2) as [string, string, string];
  const options = CREATE_OPTIONS.read(client, args, 5, {});
  const existing = options.makesStream ? db.writeStream(key) : streamToChange(client, key);
  if (args.length > MAX_CREATE_ARGUMENTS) throw badSubcommand(args);

  const stream = existing ?? new StreamValue();
  // An append-only file can have the signs here too.
  const storedId = engine.isReplaying ? EXTREME_IDS.get(idText) : undefined;
  const lastId = storedId ?? positionIn(stream, idText);
  if (stream.groups.has(name)) {
    throw new CommandError("BUSYGROUP Consumer Group name already exists");
  }

  stream.groups.set(name, new Group(lastId, entriesReadOf(client, stream, options)));
  if (existing === undefined) {
    db.put(key, stream);
    db.changed(key);
  }
  afterChange(client, key, stream, "xgroup-create");
  client.ok();
}

function moveGroup(client: Caller, args: string[]): void {
  const options = SETID_OPTIONS.read(client, args, 5, {});
  const { key, stream, group } = groupToChange(client, args);
  if (args.length > MAX_SETID_ARGUMENTS) throw badSubcommand(args);

  group.lastId = EXTREME_IDS.get(args[4]!) ?? positionIn(stream, args[4]!);
  group.read = entriesReadOf(client, stream, options);
  afterChange(client, key, stream, "xgroup-setid");
  client.ok();
}

function destroyGroup(client: Caller, args: string[]): void {
  const stream = streamToChange(client, args[2]!);
  const existed = stream.groups.delete(args[3]!);
  if (existed) afterChange(client, args[2]!, stream, "xgroup-destroy");
  client.int(Number(existed));
}

function createConsumer(client: Caller, args: string[]): void {
  const { key, stream, group } = groupToChange(client, args);
  if (group.consumers.has(args[4]!)) return client.int(0);

  addConsumer(client, group, key, args[4]!);
  client.db.touchMetadata(key, stream);
  client.int(1);
}

function deleteConsumer(client: Caller, args: string[]): void {
  const { key, stream, group } = groupToChange(client, args);
  const held = [...group.consumers.get(args[4]!)?.pending ?? []];
  for (const [id] of held) group.acknowledge(id);

  if (group.consumers.delete(args[4]!)) afterChange(client, key, stream, "xgroup-delconsumer");
  client.int(held.length);
}

/** A reply as data. An object is a map, and a function writes its part itself. */
type Report = string | number | bigint | undefined | (() => void) | Report[] | Fields;

interface Fields {
  [name: string]: Report;
}

function reply(client: Caller, report: Report): void {
  if (typeof report === "function") report();
  else if (typeof report === "number" || typeof report === "bigint") client.int(report);
  else if (typeof report !== "object") client.bulkOrNull(report);
  else if (Array.isArray(report)) {
    client.array(report.length);
    for (const item of report) reply(client, item);
  } else {
    const fields = Object.entries(report);
    client.map(fields.length);
    for (const [name, value] of fields) {
      client.bulk(name);
      reply(client, value);
    }
  }
}

function msSince({ engine }: Caller, time: number): number {
  return Math.max(0, engine.now - time);
}

/** The arguments of XPENDING after the group: `[IDLE ms] start end count [consumer]`. */
interface PendingQuery {
  minIdleMs: number;
  start: bigint;
  end: bigint;
  count: number;
  owner: string | undefined;
}

const MIN_PENDING_WORDS = 3;
const MAX_PENDING_WORDS = 6;

function parsePendingQuery(words: string[]): PendingQuery {
  if (words.length < MIN_PENDING_WORDS || words.length > MAX_PENDING_WORDS) throw SYNTAX_ERROR;
  const inFull = words[0]!.toLowerCase() === "idle" ? words : ["idle", "0", ...words];
  const [, idle, start, end, count, owner] = inFull;

  const minIdleMs = integer(idle!);
  if (count === undefined) throw SYNTAX_ERROR;
  return {
    minIdleMs,
    count: Math.max(0, integer(count)),
    start: parseBound(start!, true),
    end: parseBound(end!, false),
    owner,
  };
}

function* matchingPending(
  client: Caller,
  group: Group,
  { owner, start, end, minIdleMs }: PendingQuery,
): Generator<[bigint, Pending]> {
  const holder = owner === undefined ? group : group.consumers.get(owner);
  for (const entry of holder?.pending.range(start, end) ?? []) {
    if (msSince(client, entry[1].time) >= minIdleMs) yield entry;
  }
}

function pendingRows(client: Caller, group: Group, query: PendingQuery): Report {
  return collect(matchingPending(client, group, query), query.count).map(([id, pending]) => {
    const idleMs = pending.consumer === group.nobody ? -1 : msSince(client, pending.time);
    return [formatId(id), pending.consumer.name, idleMs, deliveriesOf(pending)];
  });
}

function pendingSummary(client: Caller, group: Group): Report {
  const shares = consumersOf(group)
    .filter(({ pending }) => pending.size > 0)
    .map(({ name, pending }) => [name, String(pending.size)]);
  const { pending } = group;
  if (pending.size === 0) return [0, undefined, undefined, () => client.nullArray()];
  return [pending.size, formatId(pending.first()!), formatId(pending.last()!), shares];
}

function xpending(client: Caller, [, key, name, ...words]: string[]): void {
  const query = words.length > 0 ? parsePendingQuery(words) : undefined;
  const group = client.db.readStream(key!)?.groups.get(name!);
  if (group === undefined) {
    throw new CommandError(`NOGROUP No such key '${key}' or consumer group '${name}'`);
  }
  reply(client, query ? pendingRows(client, group, query) : pendingSummary(client, group));
}

function streamToInspect({ db }: Caller, key: string): StreamValue {
  const stream = db.readStream(key);
  if (stream === undefined) throw NO_SUCH_KEY;
  return stream;
}

function progressOf(stream: StreamValue, group: Group): Fields {
  return {
    "last-delivered-id": formatId(group.lastId),
    "entries-read": group.read === UNKNOWN ? undefined : group.read,
    lag: lagOf(stream, group),
  };
}

function listGroups(client: Caller, args: string[]): void {
  const stream = streamToInspect(client, args[2]!);
  const groups = byName(stream.groups).map(([name, group]) => ({
    name,
    consumers: group.consumers.size,
    pending: group.pending.size,
    ...progressOf(stream, group),
  }));
  reply(client, groups);
}

function listConsumers(client: Caller, args: string[]): void {
  const group = groupNamed(streamToInspect(client, args[2]!), args[2]!, args[3]!);
  const consumers = consumersOf(group).map(({ name, pending, seen, active }) => ({
    name,
    pending: pending.size,
    idle: msSince(client, seen),
    inactive: active === -1 ? -1 : msSince(client, active),
  }));
  reply(client, consumers);
}

function countersOf(client: Caller, stream: StreamValue): Fields {
  const nodes = Math.ceil(stream.entries.size / 100);
  return {
    length: stream.entries.size,
    "radix-tree-keys": nodes,
    "radix-tree-nodes": nodes + 1,
    "last-generated-id": formatId(stream.lastId),
    "max-deleted-entry-id": formatId(stream.maxDeletedId),
    "entries-added": stream.added,
    "recorded-first-entry-id": formatId(stream.entries.first() ?? 0n),
    ...Object.fromEntries(client.engine.has("8.6") ? producersInfo(client, stream) : []),
  };
}

function outlineOf(client: Caller, { groups, entries }: StreamValue): Fields {
  const entryAt = (id: bigint | undefined): Report =>
    id === undefined ? undefined : () => replyEntry(client, id, entries.get(id));
  return {
    groups: groups.size,
    "first-entry": entryAt(entries.first()),
    "last-entry": entryAt(entries.last()),
  };
}

function consumerDetails({ name, seen, active, pending }: Consumer, limit: number): Fields {
  return {
    name,
    "seen-time": seen,
    "active-time": active,
    "pel-count": pending.size,
    pending: collect(pending.range(0n, MAX_ID), limit)
      .map(([id, entry]) => [formatId(id), entry.time, deliveriesOf(entry)]),
  };
}

function groupDetails({ engine }: Caller, group: Group, limit: number): Fields {
  return {
    "pel-count": group.pending.size,
    ...engine.has("8.8") ? { "nacked-count": group.released.size } : {},
    pending: collect(group.pending.range(0n, MAX_ID), limit)
      .map(([id, entry]) => [formatId(id), entry.consumer.name, entry.time, deliveriesOf(entry)]),
    consumers: consumersOf(group).map((consumer) => consumerDetails(consumer, limit)),
  };
}

function streamDetails(client: Caller, stream: StreamValue, limit: number): Fields {
  return {
    entries: () => replyEntries(client, collect(stream.entries.range(0n, MAX_ID), limit)),
    groups: byName(stream.groups).map(([name, group]) => ({
      name,
      ...progressOf(stream, group),
      ...groupDetails(client, group, limit),
    })),
  };
}

const DEFAULT_DETAIL_LIMIT = 10;

const DETAIL_OPTIONS = new OptionTable<{ isFull?: boolean; count?: string }>({
  count: onlyIf(
    ({ isFull = false, count }) => isFull && count === undefined,
    valued("count", String),
  ),
  full: onlyIf(({ isFull }) => !isFull, flag("isFull", true)),
}, (_, args) => badSubcommand(args));

/** Returns the most entries in each list of XINFO STREAM FULL. A count of zero means all. */
function detailLimit(count: string | undefined): number {
  if (count === undefined || integer(count) < 0) return DEFAULT_DETAIL_LIMIT;
  return integer(count) || Infinity;
}

function describeStream(client: Caller, args: string[]): void {
  const stream = streamToInspect(client, args[2]!);
  const { isFull, count } = DETAIL_OPTIONS.read(client, args, 3, {});
  const contents = isFull
    ? streamDetails(client, stream, detailLimit(count))
    : outlineOf(client, stream);
  reply(client, { ...countersOf(client, stream), ...contents });
}

/** The table. */
export const STREAM_ADMIN_COMMANDS: readonly CommandRow[] = [
  ["xpending", -3, "r", ONE_KEY, xpending, "Entries that are not acknowledged"],
  ["xgroup", -2, "", NO_KEYS, (c) => c.error("ERR syntax error"), "Consumer groups"],
  ["xinfo", -2, "", NO_KEYS, (c) => c.error("ERR syntax error"), "State of streams"],
];

/** Subcommands of XGROUP. */
export const XGROUP_COMMANDS: readonly CommandRow[] = [
  ["create", -5, "wm", SECOND_KEY, createGroup, "Makes a consumer group"],
  ["setid", -5, "w", SECOND_KEY, moveGroup, "Sets the last delivered id of a group"],
  ["destroy", 4, "w", SECOND_KEY, destroyGroup, "Removes a consumer group"],
  ["createconsumer", 5, "wm", SECOND_KEY, createConsumer, "Makes a consumer"],
  ["delconsumer", 5, "w", SECOND_KEY, deleteConsumer, "Removes a consumer"],
  helpRow("XGROUP", ["CREATE <key> <group> <id|$> [MKSTREAM]", "    Makes a consumer group."]),
];

/** Subcommands of XINFO. */
export const XINFO_COMMANDS: readonly CommandRow[] = [
  ["stream", -3, "r", SECOND_KEY, describeStream, "State of a stream"],
  ["groups", 3, "r", SECOND_KEY, listGroups, "Groups of a stream"],
  ["consumers", 4, "r", SECOND_KEY, listConsumers, "Consumers of a group"],
  helpRow("XINFO", ["STREAM <key> [FULL]", "    State of a stream."]),
];
