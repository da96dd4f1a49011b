/** The commands that add, trim, read and claim the entries of streams. */
import { type Caller, type CommandRow, NO_KEYS, ONE_KEY } from "./caller.ts";
import { integer, timeoutMs } from "./args.ts";
import { dropReferences, isNeeded, type Policy } from "./stream_pending.ts";
import {
  findDuplicate,
  messageOf,
  type Origin,
  readOrigin,
  rememberMessage,
} from "./stream_producers.ts";
import { flag, onlyIf, type Option, OptionTable, valued } from "./_options.ts";
import { parseInteger, parseUint64 } from "../data/numbers.ts";
import {
  type Consumer,
  deliveriesOf,
  type Group,
  newConsumer,
  type Pending,
} from "../data/stream_group.ts";
import {
  counterAt,
  formatId,
  INVALID_ID,
  MAX_ID,
  parseId,
  SEQUENCE_MASK,
  tryParseId,
} from "../data/stream_id.ts";
import { CommandError, NO_SUCH_KEY, StreamValue, SYNTAX_ERROR } from "../data/values.ts";

const NEGATIVE_MAXLEN = new CommandError("ERR The MAXLEN argument must be >= 0.");
const NEGATIVE_LIMIT = new CommandError("ERR The LIMIT argument must be >= 0.");

/** An end of a range: `-`, `+`, an id, or an id after "(". */
export function parseBound(text: string, start: boolean): bigint {
  if (text === "-") return 0n;
  if (text === "+") return MAX_ID;
  if (text.startsWith("(")) {
    if (text === "(-" || text === "(+") throw INVALID_ID;
    const id = parseId(text.slice(1), start ? 0n : SEQUENCE_MASK);
    if (start && id === MAX_ID) throw new CommandError("ERR invalid start ID for the interval");
    if (!start && id === 0n) throw new CommandError("ERR invalid end ID for the interval");
    return start ? id + 1n : id - 1n;
  }
  return parseId(text, start ? 0n : SEQUENCE_MASK);
}

interface Trim {
  by: "maxlen" | "minid";
  length: number;
  minimum: bigint;
  approximate: boolean;
}

/** Most entries that trimming with `~` removes at once, where nobody set LIMIT. */
const MAX_LIMIT = 1_000_000;

function parseCount(text: string, ifNegative: CommandError): number {
  const count = integer(text);
  if (count < 0) throw ifNegative;
  return count;
}

/** The options of XADD and XTRIM. */
interface AddOptions {
  how?: Trim;
  /** The value of LIMIT, which may come anywhere among them. */
  limit?: number;
  policy?: Policy;
  needsStream?: boolean;
  origin?: Origin;
}

/** MAXLEN or MINID: a threshold, perhaps after a sign. */
function thresholdOption(by: Trim["by"]): Option<AddOptions> {
  return {
    operands: (_, ahead) => ahead.length === 2 && (ahead[0] === "~" || ahead[0] === "=") ? 2 : 1,
    apply(options, operands) {
      if (options.how !== undefined) {
        throw new CommandError(
          "ERR syntax error, MAXLEN and MINID options at the same time are not compatible",
        );
      }
      const threshold = operands.at(-1)!;
      const length = by === "maxlen" ? parseCount(threshold, NEGATIVE_MAXLEN) : 0;
      const minimum = by === "minid" ? parseId(threshold, 0n) : 0n;
      options.how = { by, length, minimum, approximate: operands[0] === "~" };
    },
  };
}

function policyOption(name: Policy): Option<AddOptions> {
  return onlyIf(({ policy }, { engine }) => !policy && engine.has("8.2"), flag("policy", name));
}

function originOption(name: string, operands: number): Option<AddOptions> {
  return {
    operands,
    when: (_, { engine }) => engine.has("8.6"),
    apply(options, ids) {
      if (options.origin !== undefined) {
        throw new CommandError("ERR syntax error, IDMP/IDMPAUTO specified multiple times");
      }
      options.origin = readOrigin([name, ...ids]);
    },
  };
}

const TRIMMING: Record<string, Option<AddOptions>> = {
  acked: policyOption("acked"),
  delref: policyOption("delref"),
  keepref: policyOption("keepref"),
  limit: valued("limit", (text) => parseCount(text, NEGATIVE_LIMIT)),
  maxlen: thresholdOption("maxlen"),
  minid: thresholdOption("minid"),
};
const XTRIM_OPTIONS = new OptionTable(TRIMMING);
const XADD_OPTIONS = new OptionTable<AddOptions>({
  ...TRIMMING,
  idmp: originOption("idmp", 2),
  idmpauto: originOption("idmpauto", 1),
  nomkstream: flag("needsStream", true),
});

/** Refuses options that make no sense together. The first rule broken is reported. */
function checkTrim({ how, limit }: AddOptions, isAdding: boolean): void {
  const refuse = (reason: string) => new CommandError(`ERR syntax error, ${reason}`);
  if (how === undefined && (limit ?? 0) > 0) {
    throw refuse("LIMIT cannot be used without specifying a trimming strategy");
  }
  if (how === undefined && !isAdding) throw refuse("XTRIM must be called with a trimming strategy");
  if (limit !== undefined && !how?.approximate) {
    throw refuse("LIMIT cannot be used without the special ~ option");
  }
}

/** Returns how many entries may go at most. */
function excessOf(client: Caller, stream: StreamValue, options: AddOptions): number {
  const { policy = "keepref" } = options;
  const { by, length, minimum, approximate } = options.how!;
  const { size } = stream.entries;
  const exact = by === "maxlen" ? Math.max(0, size - length) : size;
  if (!approximate) return exact;

  const limit = options.limit ??
    Math.min(MAX_LIMIT, 100 * client.engine.config.number("stream-node-max-entries") || 10_000);
  // A policy that looks at each entry may stop inside a node, if all of that is within the limit.
  if (policy !== "keepref") return Math.min(exact, stream.nodes.wholeNodes(limit, () => true));
  return stream.nodes.wholeNodes(
    limit,
    by === "maxlen" ? (_, count) => size - count >= length : (last) => last < minimum,
  );
}

/** Removes the oldest entries; returns how many. */
function trim(client: Caller, stream: StreamValue, options: AddOptions): number {
  const { how, policy } = options;
  if (how === undefined) return 0;

  const excess = excessOf(client, stream, options);
  let last = how.by === "minid" ? how.minimum - 1n : MAX_ID;
  if (policy === "acked") {
    for (const { lastId } of stream.groups.values()) if (lastId < last) last = lastId;
  }

  const doomed: bigint[] = [];
  for (const [id] of stream.entries) {
    if (doomed.length >= excess || id > last) break;
    if (policy !== "acked" || !isNeeded(stream, id)) doomed.push(id);
  }
  for (const id of doomed) {
    stream.delete(id);
    if (policy === "delref") dropReferences(stream, id);
  }
  return doomed.length;
}

/** Returns the command that trims a replica's stream to the same entries. */
function trimEffect(key: string, stream: StreamValue, policy: Policy = "keepref"): string[] {
  const effect = ["XTRIM", key, "MAXLEN", "=", String(stream.entries.size)];
  return policy === "keepref" ? effect : [...effect, policy];
}

/** The IDs that a request allows for its entry. The entry gets the first that is after the stream's last. */
interface IdWindow {
  readonly lowest: bigint;
  readonly highest: bigint;
}

function parseWindow(text: string, now: number): IdWindow {
  if (text === "*") return { lowest: BigInt(now) << 64n, highest: MAX_ID };

  const ms = text.endsWith("-*") ? parseUint64(text.slice(0, -2)) : undefined;
  if (ms !== undefined) return { lowest: ms << 64n, highest: ms << 64n | SEQUENCE_MASK };

  const id = parseId(text, 0n);
  return { lowest: id, highest: id };
}

function nextId({ lastId }: StreamValue, { lowest, highest }: IdWindow): bigint {
  if (lastId < highest) return lastId < lowest ? lowest : lastId + 1n;
  throw new CommandError(
    lastId === MAX_ID
      ? "ERR The stream has exhausted the last possible ID, unable to add more items"
      : "ERR The ID specified in XADD is equal or smaller than the target stream top item",
  );
}

/** The arguments of XADD. */
interface Addition {
  readonly options: AddOptions;
  readonly ids: IdWindow;
  /** Whether the ID is `*`. */
  readonly isAutomatic: boolean;
  readonly fields: string[];
}

function parseAddition(client: Caller, args: string[]): Addition {
  const { now, isReplaying } = client.engine;
  const options: AddOptions = {};
  const at = XADD_OPTIONS.readLeading(client, args, 2, options);
  // A request that ends before its ID is refused below, for its lack of fields.
  const idText = args[at] ?? "*";
  const ids = parseWindow(idText, now);
  const isAutomatic = idText === "*";
  const fields = args.slice(at + 1);

  if (options.origin !== undefined && !isAutomatic && !isReplaying) {
    throw new CommandError(
      "ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs",
    );
  }
  checkTrim(options, true);
  if (fields.length === 0 || fields.length % 2 !== 0) {
    throw new CommandError("ERR wrong number of arguments for 'xadd' command");
  }
  if (ids.highest === 0n) {
    throw new CommandError("ERR The ID specified in XADD must be greater than 0-0");
  }
  return { options, ids, isAutomatic, fields };
}

function xadd(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const key = args[1]!;
  const { options, ids, isAutomatic, fields } = parseAddition(client, args);
  const { how, policy, needsStream, origin } = options;
  const existing = db.writeStream(key);
  if (existing === undefined && needsStream) return client.null();
  const stream = existing ?? new StreamValue();

  const sender: [string, string] | undefined = origin &&
    [origin.producer, messageOf(origin, fields)];
  const duplicate = sender && isAutomatic ? findDuplicate(client, stream, ...sender) : undefined;
  if (duplicate !== undefined) return client.bulk(formatId(duplicate));

  const id = nextId(stream, ids);
  if (existing === undefined) db.put(key, stream);
  stream.append(id, fields, {
    entries: engine.config.number("stream-node-max-entries"),
    bytes: engine.config.number("stream-node-max-bytes"),
  });
  stream.lastId = id;
  stream.added++;
  if (sender !== undefined) rememberMessage(client, stream, sender, id);
  engine.pubsub.notify("t", "xadd", key, db.index);
  if (trim(client, stream, options) > 0) {
    engine.pubsub.notify("t", "xtrim", key, db.index);
  }

  const idText = formatId(id);
  const effect = ["XADD", key, idText, ...fields];
  if (sender !== undefined) effect.splice(2, 0, "IDMP", ...sender);
  engine.running.rewritten = [effect];
  if (how !== undefined) engine.running.rewritten.push(trimEffect(key, stream, policy));
  db.touch(key, stream);
  client.bulk(idText);
}

/** Writes an entry. A deleted entry has no fields. */
export function replyEntry(
  client: Caller,
  id: bigint,
  fields: readonly string[] | undefined,
): void {
  client.array(2);
  client.bulk(formatId(id));
  if (fields === undefined) client.nullArray();
  else client.bulks(fields);
}

/** Writes an array of entries. */
export function replyEntries(client: Caller, entries: readonly [bigint, string[]][]): void {
  client.array(entries.length);
  for (const [id, fields] of entries) replyEntry(client, id, fields);
}

/** Returns the first items of a walk, up to a count. */
export function collect<V>(walk: Generator<[bigint, V]>, count: number): [bigint, V][] {
  const found: [bigint, V][] = [];
  if (count === 0) return found;
  for (const each of walk) {
    found.push(each);
    if (found.length === count) break;
  }
  return found;
}

const RANGE_OPTIONS = new OptionTable<{ count: number }>({
  count: valued("count", (text) => Math.max(0, integer(text))),
});

function xrange(client: Caller, args: string[], reverse: boolean): void {
  const start = parseBound(args[reverse ? 3 : 2]!, true);
  const end = parseBound(args[reverse ? 2 : 3]!, false);
  const { count } = RANGE_OPTIONS.read(client, args, 4, { count: Infinity });

  const stream = client.db.readStream(args[1]!);
  if (stream === undefined) return client.array(0);
  if (count === 0) return client.nullArray();
  const walk = reverse ? stream.entries.reverseRange(start, end) : stream.entries.range(start, end);
  replyEntries(client, start > end ? [] : collect(walk, count));
}

function xdel(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const ids = args.slice(2).map((text) => parseId(text, 0n));
  const stream = db.writeStream(args[1]!);
  if (stream === undefined) return client.int(0);
  const count = ids.filter((id) => stream.erase(id)).length;
  if (count > 0) {
    db.touch(args[1]!, stream);
    engine.pubsub.notify("t", "xdel", args[1]!, db.index);
  }
  client.int(count);
}

function xtrim(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const options = XTRIM_OPTIONS.read(client, args, 2, {});
  checkTrim(options, false);

  const stream = db.writeStream(args[1]!);
  if (stream === undefined) return client.int(0);
  const count = trim(client, stream, options);
  if (count > 0) {
    db.touch(args[1]!, stream);
    engine.running.rewritten = [trimEffect(args[1]!, stream, options.policy)];
    engine.pubsub.notify("t", "xtrim", args[1]!, db.index);
  }
  client.int(count);
}

function belowError(subject: string, limit: string): CommandError {
  return new CommandError(`ERR The ${subject} specified in XSETID is smaller than ${limit}`);
}

/** The fields of a stream that XSETID sets. */
type Counters = Pick<StreamValue, "lastId"> & Partial<Pick<StreamValue, "added" | "maxDeletedId">>;

function parseCounters(args: string[]): Counters {
  const counters: Counters = { lastId: parseId(args[2]!, 0n) };
  for (let at = 3; at < args.length; at += 2) {
    const text = args[at + 1];
    if (text === undefined) throw SYNTAX_ERROR;

    const option = args[at]!.toLowerCase();
    if (option === "entriesadded") counters.added = integer(text);
    else if (option === "maxdeletedid") counters.maxDeletedId = parseId(text, 0n);
    else throw SYNTAX_ERROR;

    const { lastId, added = 0, maxDeletedId = 0n } = counters;
    if (added < 0) throw new CommandError("ERR entries_added must be positive");
    if (lastId < maxDeletedId) throw belowError("ID", "the provided max_deleted_entry_id");
  }
  return counters;
}

function xsetid(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const key = args[1]!;
  const counters = parseCounters(args);
  const stream = db.writeStream(key);
  if (stream === undefined) throw NO_SUCH_KEY;

  // The counters must not contradict what the stream holds or has held.
  const { entries } = stream;
  const { lastId, added = entries.size } = counters;
  if (lastId < stream.maxDeletedId) throw belowError("ID", "current max_deleted_entry_id");
  if (lastId < (entries.last() ?? 0n)) throw belowError("ID", "the target stream top item");
  if (added < entries.size) throw belowError("entries_added", "the target stream length");

  // A MAXDELETEDID of 0-0 changes nothing.
  if (counters.maxDeletedId === 0n) delete counters.maxDeletedId;
  Object.assign(stream, counters);
  db.touchMetadata(key, stream);
  engine.pubsub.notify("t", "xsetid", key, db.index);
  client.ok();
}

/** Whether a deletion may have left a gap from an id on, so that counting forward is not possible. */
export function hasTombstones({ entries, maxDeletedId }: StreamValue, from: bigint): boolean {
  return entries.size > 0 && maxDeletedId > 0n && maxDeletedId >= from;
}

/** Whether a group's counter of entries read is known, and no deletion lies ahead of it. */
export function isCounting(stream: StreamValue, group: Group): boolean {
  return group.read !== -1 && !hasTombstones(stream, group.lastId);
}

/** Adds a new consumer to a group, with its event. */
export function addConsumer(client: Caller, group: Group, key: string, name: string): Consumer {
  const { engine } = client;
  const consumer = newConsumer(name, engine.now);
  group.consumers.set(name, consumer);
  engine.dirty++;
  engine.pubsub.notify("t", "xgroup-createconsumer", key, client.db.index);
  return consumer;
}

/** Adds a command to those that replicas get in place of the running one. */
function propagate({ engine }: Caller, effect: string[]): void {
  (engine.running.rewritten ??= []).push(effect);
}

/** Returns the command that gives a replica the position of a group. */
function positionEffect(key: string, name: string, { lastId, read }: Group): string[] {
  return ["XGROUP", "SETID", key, name, formatId(lastId), "ENTRIESREAD", String(read)];
}

/** The arguments of XREAD and XREADGROUP. */
interface ReadRequest {
  /** The most entries of each stream. */
  count: number;
  blockMs: number | undefined;
  /** The names after GROUP. */
  member: { group: string; consumer: string } | undefined;
  noAck: boolean;
  /** With CLAIM, how long an entry must have been pending to be delivered again. */
  minIdleMs: number | undefined;
  keys: string[];
  ids: string[];
}

/** A consumer at work on a stream. */
interface Seat {
  readonly key: string;
  readonly stream: StreamValue;
  readonly groupName: string;
  readonly group: Group;
  readonly consumer: Consumer;
}

/** Finds a consumer of an existing group, or makes it, and notes that it was seen. */
function takeSeat(
  client: Caller,
  key: string,
  stream: StreamValue,
  groupName: string,
  name: string,
): Seat {
  const group = stream.groups.get(groupName)!;
  let consumer = group.consumers.get(name);
  if (consumer === undefined) {
    consumer = addConsumer(client, group, key, name);
    propagate(client, ["XGROUP", "CREATECONSUMER", key, groupName, name]);
  }
  consumer.seen = client.engine.now;
  return { key, stream, groupName, group, consumer };
}

/** Makes an entry pending for a consumer, here and on replicas. */
function handOver(client: Caller, seat: Seat, id: bigint, time: number, count: number): void {
  const { key, groupName, group, consumer } = seat;
  const pending = group.assign(id, consumer, time, count);
  consumer.active = client.engine.now;
  propagate(client, claimEffect(key, groupName, id, pending, group.lastId));
}

/** Writes an entry for a read with CLAIM, which also tells how it was delivered before. */
function replyClaimed(client: Caller, id: bigint, fields: string[], before?: Pending): void {
  client.array(4);
  client.bulk(formatId(id));
  client.bulks(fields);
  client.int(before === undefined ? 0 : Math.max(0, client.engine.now - before.time));
  client.int(before === undefined ? 0 : deliveriesOf(before));
}

/** One stream's part of the reply to a read. Writing it may change a group. */
interface Batch {
  readonly key: string;
  readonly write: () => void;
}

function entriesAfter(stream: StreamValue, id: bigint, count: number): [bigint, string[]][] {
  return id >= stream.lastId ? [] : collect(stream.entries.range(id + 1n, MAX_ID), count);
}

/** Moves a group to the next entry. Its counter goes on by one unless deletions make that unsafe. */
function advanceGroup({ stream, group }: Seat, id: bigint): void {
  // Trimming leaves no tombstones, so any number of entries may have gone before the first.
  const isNext = id !== stream.entries.first() && isCounting(stream, group);
  group.read = isNext ? group.read + 1 : counterAt(stream, id);
  group.lastId = id;
}

/** The ID `>`: idle entries if CLAIM asks for them, and then those that the group has not had. */
function newBatch(client: Caller, seat: Seat, request: ReadRequest): Batch | undefined {
  const { key, stream, group } = seat;
  const { count, noAck, minIdleMs } = request;
  const { now } = client.engine;
  const exists = (id: bigint): boolean => stream.entries.get(id) !== undefined;
  const idleIds = (limit: number): bigint[] =>
    minIdleMs === undefined ? [] : group.claimable(now - minIdleMs, limit, exists);
  const hasFresh = (stream.entries.last() ?? 0n) > group.lastId;
  if (!hasFresh && idleIds(1).length === 0) return undefined;

  // The entries are chosen only when they are written, as a request may name a stream twice.
  const write = (): void => {
    const idle = idleIds(count);
    const fresh = entriesAfter(stream, group.lastId, count - idle.length);
    client.array(idle.length + fresh.length);
    for (const id of idle) {
      const before = group.pending.get(id)!;
      replyClaimed(client, id, stream.entries.get(id)!, before);
      handOver(client, seat, id, now, before.count + 1);
    }
    for (const [id, fields] of fresh) {
      if (minIdleMs === undefined) replyEntry(client, id, fields);
      else replyClaimed(client, id, fields);
      advanceGroup(seat, id);
      if (!noAck) handOver(client, seat, id, now, 1);
    }

    if (fresh.length > 0) propagate(client, positionEffect(key, seat.groupName, group));
    client.db.touchMetadata(key, stream);
  };
  return { key, write };
}

/** Any other ID: the consumer's pending entries after it. Even none make a batch. */
function historyBatch(client: Caller, seat: Seat, after: bigint, count: number): Batch {
  const { key, stream, group, consumer } = seat;
  const write = (): void => {
    const held = collect(consumer.pending.range(after + 1n, MAX_ID), count);
    client.array(held.length);
    for (const [id, pending] of held) {
      const fields = stream.entries.get(id);
      replyEntry(client, id, fields);
      if (fields !== undefined) group.assign(id, consumer, client.engine.now, pending.count + 1);
    }
  };
  return { key, write };
}

function replyBatches(client: Caller, batches: readonly Batch[]): void {
  if (client.resp === 3) client.map(batches.length);
  else client.array(batches.length);
  for (const { key, write } of batches) {
    if (client.resp !== 3) client.array(2);
    client.bulk(key);
    write();
  }
}

function onlyForGroups(option: string): CommandError {
  return new CommandError(
    `ERR The ${option} option is only supported by XREADGROUP. Leave it out, or read as a group.`,
  );
}

/** Reads the time after CLAIM. */
function parseMinIdle(text: string): number {
  const ms = parseInteger(text);
  if (ms === undefined) {
    throw new CommandError("ERR min-idle-time is not an integer or out of range");
  }
  if (ms < 0) throw new CommandError("ERR min-idle-time must be a positive integer");
  return ms;
}

/** An option before STREAMS. */
interface ReadOption {
  readonly operandCount: number;
  readonly needsGroup?: true;
  /** The first version of Redis that has it. */
  readonly since?: string;
  readonly apply: (request: ReadRequest, first: string, second: string) => void;
}

const READ_OPTIONS = new Map<string, ReadOption>([
  ["count", {
    operandCount: 1,
    apply: (request, text) => request.count = Math.max(0, integer(text)) || Infinity,
  }],
  ["block", { operandCount: 1, apply: (request, text) => request.blockMs = timeoutMs(text) }],
  ["group", {
    operandCount: 2,
    needsGroup: true,
    apply: (request, group, consumer) => request.member = { group, consumer },
  }],
  ["noack", { operandCount: 0, needsGroup: true, apply: (request) => request.noAck = true }],
  ["claim", {
    operandCount: 1,
    needsGroup: true,
    since: "8.4",
    apply: (request, text) => request.minIdleMs = parseMinIdle(text),
  }],
]);

function parseRead(client: Caller, args: string[], name: "xread" | "xreadgroup"): ReadRequest {
  const { engine } = client;
  const request: ReadRequest = {
    count: Infinity,
    blockMs: undefined,
    member: undefined,
    noAck: false,
    minIdleMs: undefined,
    keys: [],
    ids: [],
  };

  let at = 1;
  for (let word; (word = args[at++]?.toLowerCase() ?? "") !== "streams";) {
    const option = READ_OPTIONS.get(word);
    if (option === undefined || at + option.operandCount > args.length) throw SYNTAX_ERROR;
    if (option.since !== undefined && !engine.has(option.since)) throw SYNTAX_ERROR;
    if (option.needsGroup && name === "xread") throw onlyForGroups(word.toUpperCase());
    option.apply(request, args[at]!, args[at + 1]!);
    at += option.operandCount;
  }

  const isInScript = client.inExec && client.transport === null;
  if (request.blockMs !== undefined && isInScript && !engine.has("7.4")) {
    throw new CommandError(`ERR ${args[0]} command is not allowed with BLOCK option from scripts`);
  }

  const streamCount = (args.length - at) / 2;
  if (streamCount === 0) throw SYNTAX_ERROR;
  if (!Number.isInteger(streamCount)) {
    const ofXread = engine.has("7.4") ? "an ID, '+', or '$'" : "an ID or '$'";
    const wanted = name === "xread" ? ofXread : "an ID or '>'";
    throw new CommandError(
      `ERR Unbalanced '${name}' list of streams: for each stream key ${wanted} must be specified.`,
    );
  }
  request.keys = args.slice(at, at + streamCount);
  request.ids = args.slice(at + streamCount);
  return request;
}

/**
 * Replies with the batches that there are. Without any, it waits if the request says so, and calls
 * `retry` for each key that changes, until that has replied.
 */
function replyOrWait(
  client: Caller,
  { keys, blockMs }: ReadRequest,
  batches: readonly (Batch | undefined)[],
  retry: (key: string) => Batch | undefined,
): void {
  const found = batches.filter((batch) => batch !== undefined);
  if (found.length > 0) return replyBatches(client, found);
  if (blockMs === undefined || client.inExec) return client.nullArray();

  const serve = (key: string): boolean => {
    try {
      const batch = retry(key);
      if (batch !== undefined) replyBatches(client, [batch]);
      return batch !== undefined;
    } catch (error) {
      if (!(error instanceof CommandError)) throw error;
      client.error(error.message);
      return true;
    }
  };
  client.engine.blocking.block(
    client,
    [...new Set(keys)],
    blockMs,
    serve,
    () => client.nullArray(),
  );
}

/** Returns the ID after which XREAD reads a stream. */
function startOfRead(stream: StreamValue | undefined, text: string): bigint {
  if (text === ">") {
    throw new CommandError(
      "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.",
    );
  }
  if (text !== "$" && text !== "+") return parseId(text, 0n);

  const newest = text === "+" ? stream?.entries.last() : undefined;
  return newest === undefined ? stream?.lastId ?? 0n : newest - 1n;
}

function xread(client: Caller, args: string[]): void {
  const { db } = client;
  const request = parseRead(client, args, "xread");
  const { keys, ids, count } = request;
  const sources = keys.map((key, i) => {
    const stream = db.readStream(key);
    return { key, stream, after: startOfRead(stream, ids[i]!) };
  });

  const batchOf = (key: string, stream: unknown, after: bigint): Batch | undefined => {
    const entries = stream instanceof StreamValue ? entriesAfter(stream, after, count) : [];
    return entries.length > 0 ? { key, write: () => replyEntries(client, entries) } : undefined;
  };
  const batches = sources.map(({ key, stream, after }) => batchOf(key, stream, after));
  const retry = (key: string) => batchOf(key, db.peek(key), sources[keys.indexOf(key)]!.after);
  replyOrWait(client, request, batches, retry);
}

/** Returns the ID after which XREADGROUP reads a consumer's history, or undefined for `>`. */
function startOfGroupRead(text: string): bigint | undefined {
  if (text === "$" || text === "+") {
    throw new CommandError(
      `ERR The ${text} ID is meaningless in the context of XREADGROUP: ` +
        "give > for new entries, or an ID for those that are pending.",
    );
  }
  return text === ">" ? undefined : parseId(text, 0n);
}

/** Returns a stream that has a group. `context` ends the reply otherwise. */
function streamWithGroup(client: Caller, key: string, group: string, context = ""): StreamValue {
  const stream = client.db.writeStream(key);
  if (stream?.groups.has(group)) return stream;
  throw new CommandError(`NOGROUP No such key '${key}' or consumer group '${group}'${context}`);
}

function xreadgroup(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const request = parseRead(client, args, "xreadgroup");
  const { keys, ids, count, member, minIdleMs } = request;
  if (member === undefined) throw new CommandError("ERR Missing GROUP option for XREADGROUP");
  const open = (key: string): StreamValue =>
    streamWithGroup(client, key, member.group, " in XREADGROUP with GROUP option");

  // Nothing changes before all keys and IDs are known to be good.
  const sources = keys.map((key, i) => ({
    key,
    stream: open(key),
    after: startOfGroupRead(ids[i]!),
  }));
  const batchOf = (key: string, stream: StreamValue, after?: bigint): Batch | undefined => {
    const seat = takeSeat(client, key, stream, member.group, member.consumer);
    return after === undefined
      ? newBatch(client, seat, request)
      : historyBatch(client, seat, after, count);
  };

  // With CLAIM, the mere passing of time can end the wait.
  const wakeWhenIdle = (): void => {
    if (minIdleMs === undefined || client.blocked === null) return;
    const oldest = keys.reduce((time, key) => {
      const stream = db.peek(key);
      const group = stream instanceof StreamValue ? stream.groups.get(member.group) : undefined;
      return Math.min(time, group?.oldestDelivery ?? Infinity);
    }, Infinity);
    engine.blocking.retryAt(client, oldest + minIdleMs);
  };
  const retry = (key: string): Batch | undefined => {
    const batch = batchOf(key, open(key));
    wakeWhenIdle();
    return batch;
  };

  const batches = sources.map(({ key, stream, after }) => batchOf(key, stream, after));
  replyOrWait(client, request, batches, retry);
  wakeWhenIdle();
}

function readKeys(args: string[]): number[] | undefined {
  let at = 1;
  while (at < args.length) {
    const word = args[at++]!.toLowerCase();
    if (word === "streams") break;
    at += READ_OPTIONS.get(word)?.operandCount ?? 0;
  }

  const length = (args.length - at) / 2;
  if (length < 1 || !Number.isInteger(length)) return undefined;
  return Array.from({ length }, (_, i) => at + i);
}

function xack(client: Caller, args: string[]): void {
  const { db } = client;
  const stream = db.writeStream(args[1]!);
  const group = stream?.groups.get(args[2]!);
  if (group === undefined) return client.int(0);
  const ids = args.slice(3).map((text) => parseId(text, 0n));
  const count = ids.filter((id) => group.acknowledge(id)).length;
  if (count > 0) db.touchMetadata(args[1]!, stream!);
  client.int(count);
}

function claimEffect(
  key: string,
  group: string,
  id: bigint,
  pending: Pending,
  last: bigint,
): string[] {
  return [
    "XCLAIM",
    key,
    group,
    pending.consumer.name,
    "0",
    formatId(id),
    "TIME",
    String(pending.time),
    "RETRYCOUNT",
    String(deliveriesOf(pending)),
    "FORCE",
    "JUSTID",
    "LASTID",
    formatId(last),
  ];
}

/** The arguments of XCLAIM after the idle time. */
interface Claim {
  ids: bigint[];
  /** The new time of the last delivery. */
  time: number;
  /** The new count of deliveries, unless it is negative. */
  retryCount: number;
  lastId: bigint;
  force: boolean;
  justId: boolean;
}

function claimInteger(text: string, what: string): number {
  const value = parseInteger(text);
  if (value === undefined) throw new CommandError(`ERR Invalid ${what} argument for XCLAIM`);
  return value;
}

const CLAIM_FLAGS = new Map<string, "force" | "justId">([["force", "force"], ["justid", "justId"]]);
const CLAIM_OPTIONS = new Map<string, (text: string, now: number) => Partial<Claim>>([
  ["idle", (text, now) => ({ time: now - claimInteger(text, "IDLE option") })],
  ["time", (text) => ({ time: claimInteger(text, "TIME option") })],
  ["retrycount", (text) => ({ retryCount: claimInteger(text, "RETRYCOUNT option") })],
  ["lastid", (text) => ({ lastId: parseId(text, 0n) })],
]);

function parseClaim(words: string[], now: number): Claim {
  const claim: Claim = {
    ids: [],
    time: now,
    retryCount: -1,
    lastId: 0n,
    force: false,
    justId: false,
  };
  for (const word of words) {
    const id = tryParseId(word, 0n);
    if (id === undefined) break;
    claim.ids.push(id);
  }

  for (let at = claim.ids.length; at < words.length; at++) {
    const name = words[at]!.toLowerCase();
    const flag = CLAIM_FLAGS.get(name);
    const option = at + 1 < words.length ? CLAIM_OPTIONS.get(name) : undefined;
    if (flag !== undefined) claim[flag] = true;
    else if (option !== undefined) Object.assign(claim, option(words[++at]!, now));
    else throw new CommandError(`ERR Unrecognized XCLAIM option '${words[at]}'`);
  }

  // A delivery lies between the epoch and now. Any other time is read as now.
  if (claim.time < 0 || claim.time > now) claim.time = now;
  return claim;
}

/** Gives an entry to a consumer if it may have it, and returns whether it did. */
function claimEntry(
  client: Caller,
  seat: Seat,
  id: bigint,
  minIdleMs: number,
  claim: Claim,
): boolean {
  const { key, stream, groupName, group } = seat;
  if (stream.entries.get(id) === undefined) {
    // Nobody can process a deleted entry, so it stops being pending.
    if (group.acknowledge(id)) propagate(client, ["XACK", key, groupName, formatId(id)]);
    return false;
  }

  const pending = group.pending.get(id);
  const isAvailable = pending === undefined
    ? claim.force
    : Math.max(0, client.engine.now - pending.time) >= minIdleMs;
  if (!isAvailable) return false;

  const counted = (pending?.count ?? 1) + Number(!claim.justId);
  handOver(client, seat, id, claim.time, claim.retryCount < 0 ? counted : claim.retryCount);
  return true;
}

function xclaim(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const key = args[1]!;
  const groupName = args[2]!;
  const stream = streamWithGroup(client, key, groupName);
  const minIdleMs = claimInteger(args[4]!, "min-idle-time");
  const claim = parseClaim(args.slice(5), engine.now);

  const seat = takeSeat(client, key, stream, groupName, args[3]!);
  const { group } = seat;
  const pendingBefore = group.pending.size;
  const movesGroup = claim.lastId > group.lastId;
  if (movesGroup) group.lastId = claim.lastId;
  const claimed = claim.ids.filter((id) => claimEntry(client, seat, id, minIdleMs, claim));

  // The effect of a claimed entry carries the group's position with it.
  if (movesGroup && claimed.length === 0) propagate(client, positionEffect(key, groupName, group));
  if (movesGroup || claimed.length > 0 || group.pending.size < pendingBefore) {
    db.touchMetadata(key, stream);
  }

  if (claim.justId) client.bulks(claimed.map(formatId));
  else replyEntries(client, claimed.map((id) => [id, stream.entries.get(id)!]));
}

/** From the page of XAUTOCLAIM: the default of COUNT, and the entries examined for each of them. */
const AUTOCLAIM_COUNT = 100;
const AUTOCLAIM_EFFORT = 10;
/** The greatest COUNT that Redis accepts. */
const MAX_AUTOCLAIM_COUNT = 2 ** 59;

function parseAutoclaim(words: string[]): { count: number; justId: boolean } {
  const options = { count: AUTOCLAIM_COUNT, justId: false };
  for (let at = 0; at < words.length; at++) {
    const name = words[at]!.toLowerCase();
    if (name === "justid") options.justId = true;
    else if (name === "count" && ++at < words.length) options.count = parseInteger(words[at]!) ?? 0;
    else throw SYNTAX_ERROR;

    if (options.count < 1 || options.count > MAX_AUTOCLAIM_COUNT) {
      throw new CommandError("ERR COUNT must be > 0");
    }
  }
  return options;
}

/** One page of a scan of pending entries: the IDs that are due, and where the next page starts. */
function duePage(
  entries: Iterable<[bigint, Pending]>,
  count: number,
  isDue: (id: bigint, pending: Pending) => boolean,
): { ids: bigint[]; cursor: bigint } {
  const ids: bigint[] = [];
  let examined = 0;
  for (const [id, pending] of entries) {
    if (ids.length === count || examined++ === count * AUTOCLAIM_EFFORT) return { ids, cursor: id };
    if (isDue(id, pending)) ids.push(id);
  }
  return { ids, cursor: 0n };
}

/** Finds the IDs as XPENDING would, and then treats them as XCLAIM does. */
function xautoclaim(client: Caller, args: string[]): void {
  const { now } = client.engine;
  const key = args[1]!;
  const groupName = args[2]!;
  const minIdleMs = parseInteger(args[4]!);
  if (minIdleMs === undefined) {
    throw new CommandError("ERR Invalid min-idle-time argument for XAUTOCLAIM");
  }
  const start = parseBound(args[5]!, true);
  const { count, justId } = parseAutoclaim(args.slice(6));

  const stream = streamWithGroup(client, key, groupName);
  const seat = takeSeat(client, key, stream, groupName, args[3]!);
  const isDeleted = (id: bigint): boolean => stream.entries.get(id) === undefined;
  const { ids, cursor } = duePage(
    seat.group.pending.range(start, MAX_ID),
    count,
    (id, { time }) => Math.max(0, now - time) >= minIdleMs || isDeleted(id),
  );

  const claim = { ...parseClaim([], now), justId };
  const claimed = ids.filter((id) => claimEntry(client, seat, id, minIdleMs, claim));
  if (ids.length > 0) client.db.touchMetadata(key, stream);

  client.array(3);
  client.bulk(formatId(cursor));
  if (justId) client.bulks(claimed.map(formatId));
  else replyEntries(client, claimed.map((id) => [id, stream.entries.get(id)!]));
  client.bulks(ids.filter(isDeleted).map(formatId));
}

/** The table. */
export const STREAM_COMMANDS: readonly CommandRow[] = [
  ["xadd", -5, "wmF", ONE_KEY, xadd, "Adds an entry to a stream"],
  [
    "xlen",
    2,
    "rF",
    ONE_KEY,
    (c, a) => c.int(c.db.readStream(a[1]!)?.entries.size ?? 0),
    "Number of entries of a stream",
  ],
  ["xrange", -4, "r", ONE_KEY, (c, a) => xrange(c, a, false), "Entries of a stream by id"],
  [
    "xrevrange",
    -4,
    "r",
    ONE_KEY,
    (c, a) => xrange(c, a, true),
    "Entries of a stream by id, downward",
  ],
  ["xdel", -3, "wF", ONE_KEY, xdel, "Removes entries of a stream"],
  ["xtrim", -4, "w", ONE_KEY, xtrim, "Removes the oldest entries of a stream"],
  ["xsetid", -3, "wmF", ONE_KEY, xsetid, "Sets the last id of a stream"],
  [
    "xread",
    -4,
    "rbk",
    NO_KEYS,
    xread,
    "New entries of streams, waiting for some if asked",
    readKeys,
  ],
  [
    "xreadgroup",
    -7,
    "wbk",
    NO_KEYS,
    xreadgroup,
    "New or held entries for a consumer",
    readKeys,
  ],
  ["xack", -4, "wF", ONE_KEY, xack, "Acknowledges entries"],
  ["xclaim", -6, "wF", ONE_KEY, xclaim, "Gives entries to another consumer"],
  ["xautoclaim", -6, "wF", ONE_KEY, xautoclaim, "Gives old entries to another consumer"],
];
