/** Commands on streams and their consumer groups. */
import { helpRow } from "./_help.ts";
import { type Caller, type CommandRow, NO_KEYS, ONE_KEY, SECOND_KEY } from "./caller.ts";
import { integer, natural, timeoutMs } from "./_args.ts";
import { dropReferences, isNeeded, isPolicy, type Policy } from "./stream_pending.ts";
import {
  findDuplicate,
  messageOf,
  type Origin,
  producersInfo,
  readOrigin,
  rememberMessage,
} from "./stream_producers.ts";
import { parseInteger } from "../data/numbers.ts";
import {
  type Consumer,
  deliveriesOf,
  Group,
  newConsumer,
  type Pending,
} from "../data/stream_group.ts";
import { counterAt, formatId, INVALID_ID, parseId, SEQUENCE_MASK } from "../data/stream_id.ts";
import { CommandError, StreamValue, SYNTAX_ERROR } from "../data/values.ts";

const MAX_ID = 2n ** 128n - 1n;
const NO_KEY = new CommandError(
  "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM option to create an empty stream automatically.",
);

/** An end of a range: `-`, `+`, an id, or an id after "(". */
function parseBound(text: string, start: boolean): bigint {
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

/** An id of XGROUP, where `-` and `+` are allowed. */
function parseGroupId(text: string): bigint {
  return text === "-" ? 0n : text === "+" ? MAX_ID : parseId(text, 0n);
}

interface Trim {
  by: "maxlen" | "minid";
  length: number;
  minimum: bigint;
  approximate: boolean;
  limit: number | undefined;
}

/** Most entries that trimming with `~` removes at once, where nobody set LIMIT. */
const MAX_LIMIT = 1_000_000;

/** Reads MAXLEN or MINID at `at`; returns the trim and the next position. */
function parseTrim(args: string[], at: number): [Trim, number] {
  const by = args[at]!.toLowerCase() as Trim["by"];
  let approximate = false;
  at++;
  if (args[at] === "~") {
    approximate = true;
    at++;
  } else if (args[at] === "=") at++;
  const text = args[at];
  if (text === undefined) throw SYNTAX_ERROR;
  let length = 0;
  let minimum = 0n;
  if (by === "maxlen") {
    length = natural(text, new CommandError("ERR The MAXLEN argument must be >= 0."));
  } else minimum = parseId(text, 0n);
  at++;
  let limit: number | undefined;
  if (args[at]?.toLowerCase() === "limit" && args[at + 1] !== undefined) {
    limit = natural(args[at + 1]!, new CommandError("ERR The LIMIT argument must be >= 0."));
    if (!approximate) {
      throw new CommandError("ERR syntax error, LIMIT cannot be used without the special ~ option");
    }
    at += 2;
  }
  return [{ by, length, minimum, approximate, limit }, at];
}

/** The options of XADD and XTRIM. */
interface AddOptions {
  how: Trim | undefined;
  policy: Policy | undefined;
  makesStream: boolean;
  origin: Origin | undefined;
  /** The position of the first argument that is not one of them. */
  end: number;
}

function parseOptions({ engine }: Caller, args: string[], isAdding: boolean): AddOptions {
  const options: AddOptions = {
    how: undefined,
    policy: undefined,
    makesStream: true,
    origin: undefined,
    end: 2,
  };
  while (options.end < args.length) {
    const at = options.end;
    const option = args[at]!.toLowerCase();
    if (option === "maxlen" || option === "minid") {
      if (options.how !== undefined) {
        throw new CommandError(
          "ERR syntax error, MAXLEN and MINID options at the same time are not compatible",
        );
      }
      [options.how, options.end] = parseTrim(args, at);
    } else if (isPolicy(option) && options.policy === undefined && engine.has("8.2")) {
      options.policy = option;
      options.end++;
    } else if (isAdding && option === "nomkstream") {
      options.makesStream = false;
      options.end++;
    } else if (isAdding && (option === "idmp" || option === "idmpauto") && engine.has("8.6")) {
      if (options.origin !== undefined) {
        throw new CommandError("ERR syntax error, IDMP/IDMPAUTO specified multiple times");
      }
      options.end += option === "idmp" ? 3 : 2;
      options.origin = readOrigin(args.slice(at, options.end));
    } else break;
  }
  return options;
}

/** Returns how many entries may go at most. */
function excessOf(client: Caller, stream: StreamValue, how: Trim, policy: Policy): number {
  const { by, length, minimum } = how;
  const { size } = stream.entries;
  const exact = by === "maxlen" ? Math.max(0, size - length) : size;
  if (!how.approximate) return exact;

  const limit = how.limit ??
    Math.min(MAX_LIMIT, 100 * client.engine.config.number("stream-node-max-entries") || 10_000);
  // A policy that looks at each entry does not keep to whole nodes.
  if (policy !== "keepref") return Math.min(exact, limit || Infinity);
  return stream.nodes.wholeNodes(
    limit,
    by === "maxlen" ? (_, count) => size - count >= length : (last) => last < minimum,
  );
}

/** Removes the oldest entries; returns how many. */
function trim(client: Caller, stream: StreamValue, how: Trim, policy: Policy = "keepref"): number {
  const excess = excessOf(client, stream, how, policy);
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

function xadd(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const key = args[1]!;
  const { how, policy, makesStream, origin, end: at } = parseOptions(client, args, true);
  const idText = args[at];
  if (idText === undefined) throw SYNTAX_ERROR;
  let explicit: bigint | undefined;
  let autoSequence = false;
  if (idText !== "*") {
    if (idText.endsWith("-*")) {
      autoSequence = true;
      explicit = parseId(idText.slice(0, -2), 0n);
    } else explicit = parseId(idText, 0n);
  }
  if (origin !== undefined && idText !== "*" && !engine.isReplaying) {
    throw new CommandError(
      "ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs",
    );
  }
  const fields = args.slice(at + 1);
  if (fields.length < 2 || fields.length % 2 !== 0) {
    throw new CommandError("ERR wrong number of arguments for 'xadd' command");
  }
  if (explicit === 0n && !autoSequence) {
    throw new CommandError("ERR The ID specified in XADD must be greater than 0-0");
  }
  let stream = db.writeStream(key);
  const isNew = stream === undefined;
  if (stream === undefined) {
    if (!makesStream) return client.null();
    stream = new StreamValue();
  }
  const sender: [string, string] | undefined = origin &&
    [origin.producer, messageOf(origin, fields)];
  const duplicate = sender && idText === "*" ? findDuplicate(client, stream, ...sender) : undefined;
  if (duplicate !== undefined) return client.bulk(formatId(duplicate));
  if (stream.lastId === MAX_ID) {
    throw new CommandError(
      "ERR The stream has exhausted the last possible ID, unable to add more items",
    );
  }
  let id: bigint;
  if (explicit === undefined) {
    id = BigInt(engine.now) << 64n;
    if (id <= stream.lastId) id = stream.lastId + 1n;
  } else {
    id = explicit;
    if (autoSequence) {
      const lastMs = stream.lastId >> 64n;
      const ms = explicit >> 64n;
      if (ms === lastMs) {
        if ((stream.lastId & SEQUENCE_MASK) === SEQUENCE_MASK) {
          throw new CommandError(
            "ERR The ID specified in XADD is equal or smaller than the target stream top item",
          );
        }
        id = stream.lastId + 1n;
      }
    }
    if (id <= stream.lastId) {
      throw new CommandError(
        "ERR The ID specified in XADD is equal or smaller than the target stream top item",
      );
    }
  }
  if (isNew) db.put(key, stream);
  stream.append(id, fields, {
    entries: engine.config.number("stream-node-max-entries"),
    bytes: engine.config.number("stream-node-max-bytes"),
  });
  stream.lastId = id;
  stream.added++;
  if (sender !== undefined) rememberMessage(client, stream, sender, id);
  engine.pubsub.notify("t", "xadd", key, db.index);
  if (how !== undefined && trim(client, stream, how, policy) > 0) {
    engine.pubsub.notify("t", "xtrim", key, db.index);
  }
  const effect = ["XADD", key, formatId(id), ...fields];
  if (sender !== undefined) effect.splice(2, 0, "IDMP", ...sender);
  engine.running.rewritten = [effect];
  if (how !== undefined) engine.running.rewritten.push(trimEffect(key, stream, policy));
  db.touch(key, stream);
  client.bulk(formatId(id));
}

function replyEntry(client: Caller, id: bigint, fields: readonly string[] | undefined): void {
  client.array(2);
  client.bulk(formatId(id));
  if (fields === undefined) client.nullArray();
  else client.bulks(fields);
}

function replyEntries(client: Caller, entries: readonly [bigint, string[]][]): void {
  client.array(entries.length);
  for (const [id, fields] of entries) replyEntry(client, id, fields);
}

function collect<V>(walk: Generator<[bigint, V]>, count: number): [bigint, V][] {
  const found: [bigint, V][] = [];
  if (count === 0) return found;
  for (const each of walk) {
    found.push(each);
    if (found.length === count) break;
  }
  return found;
}

function xrange(client: Caller, args: string[], reverse: boolean): void {
  const start = parseBound(args[reverse ? 3 : 2]!, true);
  const end = parseBound(args[reverse ? 2 : 3]!, false);
  let count = -1;
  for (let i = 4; i < args.length; i++) {
    if (args[i]!.toLowerCase() === "count" && args[i + 1] !== undefined) {
      count = Math.max(0, integer(args[++i]!));
    } else throw SYNTAX_ERROR;
  }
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
  const { how, policy, end } = parseOptions(client, args, false);
  if (how === undefined || end !== args.length) throw SYNTAX_ERROR;
  const stream = db.writeStream(args[1]!);
  if (stream === undefined) return client.int(0);
  const count = trim(client, stream, how, policy);
  if (count > 0) {
    db.touch(args[1]!, stream);
    engine.running.rewritten = [trimEffect(args[1]!, stream, policy)];
    engine.pubsub.notify("t", "xtrim", args[1]!, db.index);
  }
  client.int(count);
}

function xsetid(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const id = parseId(args[2]!, 0n);
  let added = -1;
  let maxDeleted: bigint | undefined;
  for (let i = 3; i < args.length; i += 2) {
    const option = args[i]!.toLowerCase();
    if (args[i + 1] === undefined) throw SYNTAX_ERROR;
    if (option === "entriesadded") {
      added = integer(args[i + 1]!);
      if (added < 0) throw new CommandError("ERR entries_added must be positive");
    } else if (option === "maxdeletedid") {
      maxDeleted = parseId(args[i + 1]!, 0n);
      if (id < maxDeleted) {
        throw new CommandError(
          "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id",
        );
      }
    } else throw SYNTAX_ERROR;
  }
  const stream = db.writeStream(args[1]!);
  if (stream === undefined) throw new CommandError("ERR no such key");
  if (id < stream.maxDeletedId) {
    throw new CommandError(
      "ERR The ID specified in XSETID is smaller than current max_deleted_entry_id",
    );
  }
  if (stream.entries.size > 0) {
    if (id < stream.entries.last()!) {
      throw new CommandError(
        "ERR The ID specified in XSETID is smaller than the target stream top item",
      );
    }
    if (added !== -1 && added < stream.entries.size) {
      throw new CommandError(
        "ERR The entries_added specified in XSETID is smaller than the target stream length",
      );
    }
  }
  stream.lastId = id;
  if (added !== -1) stream.added = added;
  if (maxDeleted !== undefined && maxDeleted !== 0n) stream.maxDeletedId = maxDeleted;
  db.touch(args[1]!, stream);
  engine.pubsub.notify("t", "xsetid", args[1]!, db.index);
  client.ok();
}

/** Whether entries were deleted after an id, so that counting forward is not possible. */
function hasTombstones(stream: StreamValue, after: bigint): boolean {
  return stream.entries.size > 0 && stream.maxDeletedId !== 0n && stream.maxDeletedId >= after;
}

function lagOf({ engine }: Caller, stream: StreamValue, group: Group): number | undefined {
  if (stream.added === 0) return 0;
  // Later versions leave out the entries that were trimmed before the group could read them.
  const first = stream.entries.first() ?? MAX_ID;
  if (engine.has("7.4") && group.lastId < first && stream.maxDeletedId < first) {
    return stream.entries.size;
  }
  if (group.read !== -1 && !hasTombstones(stream, group.lastId)) return stream.added - group.read;
  const counter = counterAt(stream, group.lastId);
  return counter === -1 ? undefined : stream.added - counter;
}

/** Groups or consumers in the order in which Redis lists them. */
function byName<Item>(items: ReadonlyMap<string, Item>): [string, Item][] {
  return [...items].sort(([a], [b]) => a < b ? -1 : 1);
}

function consumersOf(group: Group): Consumer[] {
  return byName(group.consumers).map(([, consumer]) => consumer);
}

function groupNamed(stream: StreamValue | undefined, key: string, name: string): Group {
  const group = stream?.groups.get(name);
  if (group === undefined) {
    throw new CommandError(`NOGROUP No such consumer group '${name}' for key name '${key}'`);
  }
  return group;
}

function addConsumer(
  client: Caller,
  group: Group,
  key: string,
  name: string,
  notify = true,
): Consumer {
  const { engine } = client;
  const consumer = newConsumer(name, engine.now);
  group.consumers.set(name, consumer);
  engine.dirty++;
  if (notify) engine.pubsub.notify("t", "xgroup-createconsumer", key, client.db.index);
  return consumer;
}

/** Returns the command that gives a replica the position of a group. */
function positionEffect(key: string, name: string, { lastId, read }: Group): string[] {
  return ["XGROUP", "SETID", key, name, formatId(lastId), "ENTRIESREAD", String(read)];
}

/** What a consumer asks of a group with the ID `>`. */
interface Demand {
  readonly groupName: string;
  /** The most entries, or -1. */
  readonly count: number;
  readonly noAck: boolean;
  /** With CLAIM, how long an entry must have been pending to be delivered again. */
  readonly minIdleMs: number | undefined;
}

/** Returns the pending entries that a demand would claim, up to a number of them. */
function claimableIds(
  client: Caller,
  stream: StreamValue,
  demand: Demand,
  limit: number,
): bigint[] {
  const { groupName, minIdleMs } = demand;
  if (minIdleMs === undefined) return [];
  const exists = (id: bigint): boolean => stream.entries.get(id) !== undefined;
  return stream.groups.get(groupName)!.claimable(client.engine.now - minIdleMs, limit, exists);
}

/** Writes an entry for a demand with CLAIM, which also tells how it was delivered before. */
function replyClaimed(client: Caller, id: bigint, fields: string[], before?: Pending): void {
  client.array(4);
  client.bulk(formatId(id));
  client.bulks(fields);
  client.int(before === undefined ? 0 : Math.max(0, client.engine.now - before.time));
  client.int(before === undefined ? 0 : deliveriesOf(before));
}

/** Delivers idle entries to a consumer if it asks for them, and then new ones. The reply is written. */
function deliver(
  client: Caller,
  key: string,
  stream: StreamValue,
  consumer: Consumer,
  demand: Demand,
): void {
  const { db, engine } = client;
  const { groupName, count, noAck, minIdleMs } = demand;
  const group = stream.groups.get(groupName)!;
  const claimed = claimableIds(client, stream, demand, count < 0 ? Infinity : count);
  const entries = collect(stream.entries.range(group.lastId + 1n, MAX_ID), count - claimed.length);
  const effects: string[][] = [];
  const assign = (id: bigint, deliveries: number): void => {
    const pending = group.assign(id, consumer, engine.now, deliveries);
    effects.push(claimEffect(key, groupName, id, pending, group.lastId));
    consumer.active = engine.now;
  };

  client.array(claimed.length + entries.length);
  for (const id of claimed) {
    const before = group.pending.get(id)!;
    replyClaimed(client, id, stream.entries.get(id)!, before);
    assign(id, before.count + 1);
  }
  for (const [id, fields] of entries) {
    if (
      group.read !== -1 && group.lastId >= (stream.entries.first() ?? 0n) &&
      !hasTombstones(stream, group.lastId)
    ) group.read++;
    else if (stream.added > 0) group.read = counterAt(stream, id);
    group.lastId = id;
    if (!noAck) assign(id, 1);
    if (minIdleMs === undefined) replyEntry(client, id, fields);
    else replyClaimed(client, id, fields);
  }

  if (entries.length > 0) effects.push(positionEffect(key, groupName, group));
  if (effects.length === 0) return;
  // XCLAIM makes the consumer by itself.
  const earlier = (engine.running.rewritten ?? []).filter((effect) =>
    noAck || effect[1] !== "CREATECONSUMER" || effect[2] !== key
  );
  engine.running.rewritten = [...earlier, ...effects];
  db.touch(key, stream);
}

/** Reads the time after CLAIM. */
function parseMinIdle(text: string, grouped: boolean): number {
  if (!grouped) {
    throw new CommandError(
      "ERR The CLAIM option is only supported by XREADGROUP. You called XREAD instead.",
    );
  }
  const ms = integer(text, new CommandError("ERR min-idle-time is not an integer or out of range"));
  if (ms < 0) throw new CommandError("ERR min-idle-time must be a positive integer");
  return ms;
}

function xread(client: Caller, args: string[], grouped: boolean): void {
  const { db, engine } = client;
  let count = -1;
  let block: number | undefined;
  let noAck = false;
  let minIdleMs: number | undefined;
  let groupName = "";
  let consumerName = "";
  let hasGroup = false;
  let at = 1;
  let streamsAt = 0;
  for (; at < args.length; at++) {
    const option = args[at]!.toLowerCase();
    const rest = args.length - at - 1;
    if (option === "block" && rest >= 1) {
      if (engine.script !== undefined && !engine.has("7.4")) {
        const name = args[0]!.toLowerCase();
        throw new CommandError(`ERR ${name} command is not allowed with BLOCK option from scripts`);
      }
      block = timeoutMs(args[++at]!);
    } else if (option === "count" && rest >= 1) {
      count = integer(args[++at]!);
      if (count <= 0) count = -1;
    } else if (option === "streams" && rest >= 1) {
      streamsAt = at + 1;
      break;
    } else if (option === "group" && rest >= 2) {
      if (!grouped) {
        throw new CommandError(
          "ERR The GROUP option is only supported by XREADGROUP. You called XREAD instead.",
        );
      }
      hasGroup = true;
      groupName = args[++at]!;
      consumerName = args[++at]!;
    } else if (option === "claim" && rest >= 1 && engine.has("8.4")) {
      minIdleMs = parseMinIdle(args[++at]!, grouped);
    } else if (option === "noack") {
      if (!grouped) {
        throw new CommandError(
          "ERR The NOACK option is only supported by XREADGROUP. You called XREAD instead.",
        );
      }
      noAck = true;
    } else throw SYNTAX_ERROR;
  }
  if (streamsAt === 0) throw SYNTAX_ERROR;
  const number = (args.length - streamsAt) / 2;
  const name = engine.running.name;
  if (!Number.isInteger(number)) {
    const symbol = grouped ? "ID or '>'" : "ID or '$'";
    throw new CommandError(
      `ERR Unbalanced '${name}' list of streams: for each stream key an ${symbol} must be specified.`,
    );
  }
  if (grouped && !hasGroup) throw new CommandError("ERR Missing GROUP option for XREADGROUP");
  const keys = args.slice(streamsAt, streamsAt + number);
  const ids: (bigint | ">" | "+")[] = [];
  for (let i = 0; i < number; i++) {
    const text = args[streamsAt + number + i]!;
    const stream = db.readStream(keys[i]!);
    if (grouped && stream?.groups.get(groupName) === undefined) {
      throw new CommandError(
        `NOGROUP No such key '${keys[
          i
        ]!}' or consumer group '${groupName}' in XREADGROUP with GROUP option`,
      );
    }
    if (text === "$") {
      if (grouped) {
        throw new CommandError(
          "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by specifying a proper ID, or use the > ID to get new messages. The $ ID would just return an empty result set.",
        );
      }
      ids.push(stream?.lastId ?? 0n);
    } else if (text === "+" && engine.config.version.accepts("7.4")) {
      if (grouped) {
        throw new CommandError(
          "ERR The + ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by specifying a proper ID, or use the > ID to get new messages. The + ID would just return an empty result set.",
        );
      }
      ids.push(stream !== undefined && stream.entries.size > 0 ? "+" : stream?.lastId ?? 0n);
    } else if (text === ">") {
      if (!grouped) {
        throw new CommandError(
          "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.",
        );
      }
      ids.push(">");
    } else ids.push(parseId(text, 0n));
  }
  const demand = { groupName, count, noAck, minIdleMs };
  const begin = (some: number): void => client.resp === 2 ? client.array(some) : client.map(some);
  const stream = (key: string): void => {
    if (client.resp === 2) client.array(2);
    client.bulk(key);
  };
  const consumerOf = (group: Group, key: string, value: StreamValue): Consumer => {
    const consumer = group.consumers.get(consumerName);
    if (consumer !== undefined) {
      consumer.seen = engine.now;
      return consumer;
    }
    const made = addConsumer(client, group, key, consumerName);
    (engine.running.rewritten ??= []).push([
      "XGROUP",
      "CREATECONSUMER",
      key,
      groupName,
      consumerName,
    ]);
    db.touch(key, value);
    return made;
  };
  const serve = (i: number, value: StreamValue, alone: boolean): void => {
    const id = ids[i]!;
    const key = keys[i]!;
    if (alone) begin(1);
    stream(key);
    if (!grouped) {
      if (id === "+") {
        return replyEntries(client, collect(value.entries.reverseRange(0n, MAX_ID), 1));
      }
      return replyEntries(client, collect(value.entries.range(id as bigint + 1n, MAX_ID), count));
    }
    const group = value.groups.get(groupName)!;
    const consumer = consumerOf(group, key, value);
    if (id === ">") return deliver(client, key, value, consumer, demand);
    const held = collect(consumer.pending.range(id as bigint + 1n, MAX_ID), count);
    client.array(held.length);
    for (const [each, pending] of held) {
      const fields = value.entries.get(each);
      replyEntry(client, each, fields);
      if (fields === undefined) continue;
      // As in Redis, these two are not replicated.
      pending.time = engine.now;
      pending.count++;
    }
    if (held.length > 0) consumer.active = engine.now;
  };
  const hasNews = (i: number, value: StreamValue): boolean => {
    const id = ids[i]!;
    if (id === "+") return value.entries.size > 0;
    if (id === ">") {
      const group = value.groups.get(groupName);
      const last = value.entries.last();
      if (group === undefined || last === undefined) return false;
      return last > group.lastId || claimableIds(client, value, demand, 1).length > 0;
    }
    if (grouped) return true;
    const last = value.entries.last();
    return last !== undefined && last > id;
  };
  const ready: number[] = [];
  keys.forEach((key, i) => {
    const value = grouped ? db.writeStream(key) : db.peek(key) as StreamValue | undefined;
    if (value === undefined) return;
    if (hasNews(i, value)) ready.push(i);
    else if (grouped) consumerOf(value.groups.get(groupName)!, key, value);
  });
  if (grouped) engine.running.rewritten ??= [];
  if (ready.length > 0) {
    begin(ready.length);
    for (const i of ready) serve(i, db.peek(keys[i]!) as StreamValue, false);
    return;
  }
  if (block === undefined || client.inExec) return client.nullArray();
  // An entry becomes idle without any change of its key.
  const awaitIdle = (): void => {
    if (minIdleMs === undefined) return;
    const oldest = keys.map((key) => {
      const value = db.dict.get(key);
      const group = value instanceof StreamValue ? value.groups.get(groupName) : undefined;
      return group?.oldestDelivery ?? Infinity;
    });
    engine.blocking.retryAt(client, Math.min(...oldest) + minIdleMs);
  };
  engine.blocking.block(client, [...new Set(keys)], block, (key) => {
    const value = db.peek(key);
    if (grouped) {
      if (value === undefined) {
        client.error(
          `NOGROUP No such key '${key}' or consumer group '${groupName}' in XREADGROUP with GROUP option`,
        );
        return true;
      }
      if (!(value instanceof StreamValue)) {
        client.error("WRONGTYPE Operation against a key holding the wrong kind of value");
        return true;
      }
      if (!value.groups.has(groupName)) {
        client.error(
          `NOGROUP No such key '${key}' or consumer group '${groupName}' in XREADGROUP with GROUP option`,
        );
        return true;
      }
    }
    if (!(value instanceof StreamValue)) return false;
    const i = keys.findIndex((each, n) => each === key && hasNews(n, value));
    if (i < 0) {
      awaitIdle();
      return false;
    }
    if (engine.snapshot !== null) engine.snapshot.beforeWrite(db, key);
    serve(i, value, true);
    return true;
  }, () => client.nullArray());
  awaitIdle();
}

function readKeys(args: string[]): number[] | undefined {
  for (let i = 1; i < args.length; i++) {
    const option = args[i]!.toLowerCase();
    if (option === "group") i += 2;
    else if (option === "block" || option === "count" || option === "claim") i++;
    else if (option === "streams") {
      const number = Math.floor((args.length - i - 1) / 2);
      if ((args.length - i - 1) % 2 !== 0) return undefined;
      return Array.from({ length: number }, (_, n) => i + 1 + n);
    }
  }
  return undefined;
}

function xgroup(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const what = args[1]!.toLowerCase();
  const key = args[2]!;
  const groupName = args[3]!;
  let make = false;
  let read = -1;
  if (what === "create" || what === "setid") {
    for (let i = 5; i < args.length; i++) {
      const option = args[i]!.toLowerCase();
      if (option === "mkstream" && what === "create") make = true;
      else if (option === "entriesread" && args[i + 1] !== undefined) {
        read = integer(args[++i]!);
        if (read < -1) throw new CommandError("ERR value for ENTRIESREAD must be positive or -1");
      } else throw SYNTAX_ERROR;
    }
  }
  let stream = db.writeStream(key);
  if (stream === undefined && !make) throw NO_KEY;
  if (what === "create") {
    const last = stream?.lastId ?? 0n;
    const id = args[4] === "$" ? last : parseGroupId(args[4]!);
    if (stream === undefined) {
      stream = new StreamValue();
      db.put(key, stream);
    }
    if (stream.groups.has(groupName)) {
      throw new CommandError("BUSYGROUP Consumer Group name already exists");
    }
    stream.groups.set(groupName, new Group(id, read));
    db.touch(key, stream);
    engine.pubsub.notify("t", "xgroup-create", key, db.index);
    return client.ok();
  }
  if (what === "destroy") {
    const found = stream!.groups.delete(groupName);
    if (found) {
      db.touch(key, stream);
      engine.pubsub.notify("t", "xgroup-destroy", key, db.index);
    }
    return client.int(found ? 1 : 0);
  }
  const group = groupNamed(stream, key, groupName);
  if (what === "setid") {
    group.lastId = args[4] === "$" ? stream!.lastId : parseGroupId(args[4]!);
    group.read = read;
    db.touch(key, stream);
    engine.pubsub.notify("t", "xgroup-setid", key, db.index);
    return client.ok();
  }
  if (what === "createconsumer") {
    if (group.consumers.has(args[4]!)) return client.int(0);
    addConsumer(client, group, key, args[4]!);
    db.touch(key, stream);
    return client.int(1);
  }
  const consumer = group.consumers.get(args[4]!);
  if (consumer === undefined) return client.int(0);
  for (const [id] of consumer.pending) group.pending.delete(id);
  group.consumers.delete(args[4]!);
  db.touch(key, stream);
  engine.pubsub.notify("t", "xgroup-delconsumer", key, db.index);
  client.int(consumer.pending.size);
}

function xack(client: Caller, args: string[]): void {
  const { db } = client;
  const stream = db.writeStream(args[1]!);
  const group = stream?.groups.get(args[2]!);
  if (group === undefined) return client.int(0);
  const ids = args.slice(3).map((text) => parseId(text, 0n));
  const count = ids.filter((id) => group.acknowledge(id)).length;
  if (count > 0) db.touch(args[1]!, stream);
  client.int(count);
}

function xpending(client: Caller, args: string[]): void {
  const { db, engine } = client;
  let at = 3;
  let minIdle = 0;
  if (args.length > 3) {
    if (args[at]!.toLowerCase() === "idle") {
      if (args.length < 5) throw SYNTAX_ERROR;
      minIdle = integer(args[4]!);
      at += 2;
      if (args.length < 8) throw SYNTAX_ERROR;
    }
    if (args.length < at + 3 || args.length > at + 4) throw SYNTAX_ERROR;
  }
  let start = 0n;
  let end = MAX_ID;
  let count = 0;
  if (args.length > 3) {
    count = Math.max(0, integer(args[at + 2]!));
    start = parseBound(args[at]!, true);
    end = parseBound(args[at + 1]!, false);
  }
  const stream = db.readStream(args[1]!);
  const group = stream?.groups.get(args[2]!);
  if (group === undefined) {
    throw new CommandError(`NOGROUP No such key '${args[1]!}' or consumer group '${args[2]!}'`);
  }
  if (args.length === 3) {
    client.array(4);
    client.int(group.pending.size);
    if (group.pending.size === 0) {
      client.null();
      client.null();
      client.nullArray();
      return;
    }
    client.bulk(formatId(group.pending.first()!));
    client.bulk(formatId(group.pending.last()!));
    const holders = consumersOf(group).filter((each) => each.pending.size > 0);
    client.array(holders.length);
    for (const holder of holders) {
      client.array(2);
      client.bulk(holder.name);
      client.bulk(String(holder.pending.size));
    }
    return;
  }
  const only = args[at + 3];
  const source = only === undefined ? group.pending : group.consumers.get(only)?.pending;
  const found: [bigint, Pending][] = [];
  if (source !== undefined && count > 0) {
    for (const each of source.range(start, end)) {
      if (minIdle > 0 && engine.now - each[1].time < minIdle) continue;
      found.push(each);
      if (found.length === count) break;
    }
  }
  client.array(found.length);
  for (const [id, pending] of found) {
    client.array(4);
    client.bulk(formatId(id));
    client.bulk(pending.consumer.name);
    client.int(pending.consumer === group.nobody ? -1 : Math.max(0, engine.now - pending.time));
    client.int(deliveriesOf(pending));
  }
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

function xclaim(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const key = args[1]!;
  const stream = db.writeStream(key);
  const group = stream?.groups.get(args[2]!);
  if (stream === undefined || group === undefined) {
    throw new CommandError(`NOGROUP No such key '${key}' or consumer group '${args[2]!}'`);
  }
  const minIdle = Math.max(
    0,
    integer(args[4]!, new CommandError("ERR Invalid min-idle-time argument for XCLAIM")),
  );
  const ids: bigint[] = [];
  let at = 5;
  for (; at < args.length; at++) {
    if (!/^[0-9]/.test(args[at]!)) break;
    ids.push(parseId(args[at]!, 0n));
  }
  let time = -1;
  let retry = -1;
  let force = false;
  let justId = false;
  let lastId = 0n;
  for (; at < args.length; at++) {
    const option = args[at]!.toLowerCase();
    const next = args[at + 1];
    if (option === "force") force = true;
    else if (option === "justid") justId = true;
    else if (option === "idle" && next !== undefined) {
      time = engine.now -
        integer(next, new CommandError("ERR Invalid IDLE option argument for XCLAIM"));
      at++;
    } else if (option === "time" && next !== undefined) {
      time = integer(next, new CommandError("ERR Invalid TIME option argument for XCLAIM"));
      at++;
    } else if (option === "retrycount" && next !== undefined) {
      retry = integer(next, new CommandError("ERR Invalid RETRYCOUNT option argument for XCLAIM"));
      at++;
    } else if (option === "lastid" && next !== undefined) {
      lastId = parseId(next, 0n);
      at++;
    } else throw new CommandError(`ERR Unrecognized XCLAIM option '${args[at]!}'`);
  }
  if (time === -1 || time > engine.now || time < 0) time = engine.now;
  let consumer = group.consumers.get(args[3]!);
  const effects: string[][] = [];
  const movesLastId = lastId > group.lastId;
  if (movesLastId) group.lastId = lastId;
  if (consumer === undefined) consumer = addConsumer(client, group, key, args[3]!);
  consumer.seen = engine.now;
  const claimed: bigint[] = [];
  for (const id of ids) {
    const before = group.pending.get(id);
    if (!stream.entries.get(id)) {
      if (group.acknowledge(id)) {
        effects.push(["XACK", key, args[2]!, formatId(id)]);
        engine.dirty++;
      }
      continue;
    }
    if (before === undefined ? !force : minIdle > 0 && engine.now - before.time < minIdle) continue;
    const deliveries = retry >= 0 ? retry : (before?.count ?? 1) + Number(!justId);
    const pending = group.assign(id, consumer, time, deliveries);
    consumer.active = engine.now;
    claimed.push(id);
    effects.push(claimEffect(key, args[2]!, id, pending, group.lastId));
  }
  client.array(claimed.length);
  for (const id of claimed) {
    if (justId) client.bulk(formatId(id));
    else replyEntry(client, id, stream.entries.get(id));
  }
  // Each claim carries the last ID too.
  if (movesLastId && claimed.length === 0) effects.push(positionEffect(key, args[2]!, group));
  engine.running.rewritten = [["XGROUP", "CREATECONSUMER", key, args[2]!, args[3]!], ...effects];
  if (effects.length > 0) db.touch(key, stream);
}

function xautoclaim(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const key = args[1]!;
  const minIdle = Math.max(
    0,
    integer(args[4]!, new CommandError("ERR Invalid min-idle-time argument for XAUTOCLAIM")),
  );
  const start = parseBound(args[5]!, true);
  let count = 100;
  let justId = false;
  for (let i = 6; i < args.length; i++) {
    const option = args[i]!.toLowerCase();
    if (option === "count" && args[i + 1] !== undefined) {
      const value = parseInteger(args[++i]!);
      if (value === undefined || value < 1 || value > 2 ** 59) {
        throw new CommandError("ERR COUNT must be > 0");
      }
      count = value;
    } else if (option === "justid") justId = true;
    else throw SYNTAX_ERROR;
  }
  const stream = db.writeStream(key);
  const group = stream?.groups.get(args[2]!);
  if (stream === undefined || group === undefined) {
    throw new CommandError(`NOGROUP No such key '${key}' or consumer group '${args[2]!}'`);
  }
  let consumer = group.consumers.get(args[3]!);
  const effects: string[][] = [["XGROUP", "CREATECONSUMER", key, args[2]!, args[3]!]];
  if (consumer === undefined) consumer = addConsumer(client, group, key, args[3]!);
  consumer.seen = engine.now;
  let attempts = count * 10;
  let next = 0n;
  const claimed: bigint[] = [];
  const deleted: bigint[] = [];
  const walk = [...collect(group.pending.range(start, MAX_ID), attempts + 1)];
  for (const [id, pending] of walk) {
    if (attempts-- <= 0 || claimed.length + deleted.length >= count) {
      next = id;
      break;
    }
    if (stream.entries.get(id) === undefined) {
      group.acknowledge(id);
      deleted.push(id);
      effects.push(["XACK", key, args[2]!, formatId(id)]);
      continue;
    }
    if (minIdle > 0 && engine.now - pending.time < minIdle) continue;
    const after = group.assign(id, consumer, engine.now, pending.count + Number(!justId));
    consumer.active = engine.now;
    claimed.push(id);
    effects.push(claimEffect(key, args[2]!, id, after, group.lastId));
  }
  client.array(3);
  client.bulk(formatId(next));
  client.array(claimed.length);
  for (const id of claimed) {
    if (justId) client.bulk(formatId(id));
    else replyEntry(client, id, stream.entries.get(id));
  }
  client.bulks(deleted.map(formatId));
  engine.running.rewritten = effects;
  if (effects.length > 1) db.touch(key, stream);
}

function xinfo(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const what = args[1]!.toLowerCase();
  const stream = db.readStream(args[2]!);
  if (stream === undefined) throw new CommandError("ERR no such key");
  if (what === "groups") {
    client.array(stream.groups.size);
    for (const [name, group] of byName(stream.groups)) {
      client.map(6);
      client.field("name", name);
      client.field("consumers", group.consumers.size);
      client.field("pending", group.pending.size);
      client.field("last-delivered-id", formatId(group.lastId));
      client.field("entries-read", group.read === -1 ? undefined : group.read);
      client.field("lag", lagOf(client, stream, group));
    }
    return;
  }
  if (what === "consumers") {
    const group = groupNamed(stream, args[2]!, args[3]!);
    const consumers = consumersOf(group);
    client.array(consumers.length);
    for (const consumer of consumers) {
      client.map(4);
      client.field("name", consumer.name);
      client.field("pending", consumer.pending.size);
      client.field("idle", Math.max(0, engine.now - consumer.seen));
      client.field(
        "inactive",
        consumer.active === -1 ? -1 : Math.max(0, engine.now - consumer.active),
      );
    }
    return;
  }
  const full = args[3]?.toLowerCase() === "full";
  let count = 10;
  if (args.length > 3) {
    if (!full || (args.length !== 4 && args.length !== 6)) throw SYNTAX_ERROR;
    if (args.length === 6) {
      if (args[4]!.toLowerCase() !== "count") throw SYNTAX_ERROR;
      count = integer(args[5]!);
      if (count < 0) count = 10;
      if (count === 0) count = -1;
    }
  }
  const nodes = Math.ceil(stream.entries.size / 100);
  const ofProducers = engine.has("8.6") ? producersInfo(client, stream) : [];
  client.map((full ? 9 : 10) + ofProducers.length);
  client.field("length", stream.entries.size);
  client.field("radix-tree-keys", nodes);
  client.field("radix-tree-nodes", nodes + 1);
  client.field("last-generated-id", formatId(stream.lastId));
  client.field("max-deleted-entry-id", formatId(stream.maxDeletedId));
  client.field("entries-added", stream.added);
  client.field("recorded-first-entry-id", formatId(stream.entries.first() ?? 0n));
  for (const [name, value] of ofProducers) client.field(name, value);
  if (!full) {
    client.field("groups", stream.groups.size);
    for (
      const [label, id] of [["first-entry", stream.entries.first()], [
        "last-entry",
        stream.entries.last(),
      ]] as const
    ) {
      client.bulk(label);
      if (id === undefined) client.null();
      else replyEntry(client, id, stream.entries.get(id));
    }
    return;
  }
  client.bulk("entries");
  replyEntries(client, collect(stream.entries.range(0n, MAX_ID), count));
  client.bulk("groups");
  client.array(stream.groups.size);
  for (const [name, group] of byName(stream.groups)) {
    client.map(engine.has("8.8") ? 8 : 7);
    client.field("name", name);
    client.field("last-delivered-id", formatId(group.lastId));
    client.field("entries-read", group.read === -1 ? undefined : group.read);
    client.field("lag", lagOf(client, stream, group));
    client.field("pel-count", group.pending.size);
    if (engine.has("8.8")) client.field("nacked-count", group.released.size);
    client.bulk("pending");
    const pending = collect(group.pending.range(0n, MAX_ID), count);
    client.array(pending.length);
    for (const [id, each] of pending) {
      client.array(4);
      client.bulk(formatId(id));
      client.bulk(each.consumer.name);
      client.int(each.time);
      client.int(deliveriesOf(each));
    }
    client.bulk("consumers");
    client.array(group.consumers.size);
    for (const consumer of consumersOf(group)) {
      client.map(5);
      client.field("name", consumer.name);
      client.field("seen-time", consumer.seen);
      client.field("active-time", consumer.active);
      client.field("pel-count", consumer.pending.size);
      client.bulk("pending");
      const held = collect(consumer.pending.range(0n, MAX_ID), count);
      client.array(held.length);
      for (const [id, each] of held) {
        client.array(3);
        client.bulk(formatId(id));
        client.int(each.time);
        client.int(deliveriesOf(each));
      }
    }
  }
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
    (c, a) => xread(c, a, false),
    "New entries of streams, waiting for some if asked",
    readKeys,
  ],
  [
    "xreadgroup",
    -7,
    "wbk",
    NO_KEYS,
    (c, a) => xread(c, a, true),
    "New or held entries for a consumer",
    readKeys,
  ],
  ["xack", -4, "wF", ONE_KEY, xack, "Acknowledges entries"],
  ["xpending", -3, "r", ONE_KEY, xpending, "Entries that are not acknowledged"],
  ["xclaim", -6, "wF", ONE_KEY, xclaim, "Gives entries to another consumer"],
  ["xautoclaim", -6, "wF", ONE_KEY, xautoclaim, "Gives old entries to another consumer"],
  ["xgroup", -2, "", NO_KEYS, (c) => c.error("ERR syntax error"), "Consumer groups"],
  ["xinfo", -2, "", NO_KEYS, (c) => c.error("ERR syntax error"), "State of streams"],
];

/** Subcommands of XGROUP. */
export const XGROUP_COMMANDS: readonly CommandRow[] = [
  ["create", -5, "wm", SECOND_KEY, xgroup, "Makes a consumer group"],
  ["setid", -5, "w", SECOND_KEY, xgroup, "Sets the last delivered id of a group"],
  ["destroy", 4, "w", SECOND_KEY, xgroup, "Removes a consumer group"],
  ["createconsumer", 5, "wm", SECOND_KEY, xgroup, "Makes a consumer"],
  ["delconsumer", 5, "w", SECOND_KEY, xgroup, "Removes a consumer"],
  helpRow("XGROUP", ["CREATE <key> <group> <id|$> [MKSTREAM]", "    Makes a consumer group."]),
];

/** Subcommands of XINFO. */
export const XINFO_COMMANDS: readonly CommandRow[] = [
  ["stream", -3, "r", SECOND_KEY, xinfo, "State of a stream"],
  ["groups", 3, "r", SECOND_KEY, xinfo, "Groups of a stream"],
  ["consumers", 4, "r", SECOND_KEY, xinfo, "Consumers of a group"],
  helpRow("XINFO", ["STREAM <key> [FULL]", "    State of a stream."]),
];
