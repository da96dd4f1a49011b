/** The commands of Redis 8.2 and 8.8 that end an entry's time in the pending lists of groups. */
import { type Caller, type CommandRow, ONE_KEY } from "./caller.ts";
import { integer } from "./args.ts";
import { parseInteger } from "../data/numbers.ts";
import { MAX_DELIVERIES } from "../data/stream_group.ts";
import { parseId } from "../data/stream_id.ts";
import { CommandError, type StreamValue, SYNTAX_ERROR } from "../data/values.ts";

/** The ways to treat the groups that still need an entry which is deleted. */
export type Policy = "keepref" | "delref" | "acked";

/** The replies for an entry. */
const NOT_FOUND = -1;
const DELETED = 1;
const STILL_NEEDED = 2;

/** Tells whether an option in lower case is a policy. */
export function isPolicy(option: string): option is Policy {
  return option === "keepref" || option === "delref" || option === "acked";
}

/** Tells whether a group has yet to read an entry, or to acknowledge it. */
export function isNeeded(stream: StreamValue, id: bigint): boolean {
  for (const group of stream.groups.values()) {
    if (id > group.lastId || group.pending.get(id) !== undefined) return true;
  }
  return false;
}

/** Takes an entry off the pending lists of all groups; false if it was on none. */
export function dropReferences(stream: StreamValue, id: bigint): boolean {
  return [...stream.groups.values()].filter((group) => group.acknowledge(id)).length > 0;
}

/** Reads `[policy] IDS numids id…`, in either order. */
function readDeletion(words: readonly string[]): { policy: Policy; texts: string[] } {
  let policy: Policy | undefined;
  let texts: string[] | undefined;
  for (let at = 0; at < words.length; at++) {
    const word = words[at]!.toLowerCase();
    if (isPolicy(word) && policy === undefined) policy = word;
    else if (word === "ids" && at + 1 < words.length) {
      const count = parseInteger(words[++at]!) ?? 0;
      if (count < 1) throw new CommandError("ERR Number of IDs must be a positive integer");
      texts = words.slice(at + 1, at + 1 + count);
      if (texts.length < count) {
        throw new CommandError("ERR The `numids` parameter must match the number of arguments");
      }
      at += count;
    } else throw SYNTAX_ERROR;
  }
  if (texts === undefined) throw SYNTAX_ERROR;
  return { policy: policy ?? "keepref", texts };
}

/** XDELEX, and XACKDEL if the group is named. */
function deleteEntries(client: Caller, key: string, words: string[], groupName?: string): void {
  const { db, engine } = client;
  const stream = db.writeStream(key);
  const { policy, texts } = readDeletion(words);
  const group = groupName === undefined ? undefined : stream?.groups.get(groupName);
  if (stream === undefined || groupName !== undefined && group === undefined) {
    client.array(texts.length);
    return texts.forEach(() => client.int(NOT_FOUND));
  }

  const ids = texts.map((text) => parseId(text, 0n));
  const sizeBefore = stream.entries.size;
  let hasChangedGroups = false;
  const deleteEntry = (id: bigint): number => {
    if (group !== undefined && !group.acknowledge(id)) return NOT_FOUND;
    const wasPending = policy === "delref" && dropReferences(stream, id);
    hasChangedGroups ||= wasPending || group !== undefined;
    if (policy === "acked" && isNeeded(stream, id)) return STILL_NEEDED;
    return stream.erase(id) || group !== undefined ? DELETED : NOT_FOUND;
  };
  client.array(ids.length);
  for (const id of ids) client.int(deleteEntry(id));

  const hasDeleted = stream.entries.size < sizeBefore;
  if (hasDeleted) db.touch(key, stream);
  else if (hasChangedGroups) db.touchMetadata(key, stream);
  if (hasDeleted) engine.pubsub.notify("t", "xdel", key, db.index);
}

function xdelex(client: Caller, args: string[]): void {
  deleteEntries(client, args[1]!, args.slice(2));
}

function xackdel(client: Caller, args: string[]): void {
  deleteEntries(client, args[1]!, args.slice(3), args[2]);
}

/** The count of deliveries that each mode of XNACK leaves. */
const MODES: ReadonlyMap<string, (count: number) => number> = new Map([
  ["silent", (count: number) => Math.max(0, count - 1)],
  ["fail", (count: number) => count],
  ["fatal", () => MAX_DELIVERIES],
]);

function readRelease(
  [mode, ...words]: string[],
): { ids: bigint[]; isForced: boolean; countAfter(count: number): number } {
  let countAfter = MODES.get(mode!.toLowerCase());
  if (countAfter === undefined) throw new CommandError("ERR mode must be SILENT, FAIL, or FATAL");
  let texts: string[] | undefined;
  let isForced = false;
  for (let at = 0; at < words.length; at++) {
    const word = words[at]!.toLowerCase();
    const hasValue = at + 1 < words.length;
    if (word === "force") isForced = true;
    else if (word === "retrycount" && hasValue) {
      const count = integer(words[++at]!);
      if (count < 0) throw new CommandError("ERR Invalid RETRYCOUNT value, must be >= 0");
      countAfter = () => count;
    } else if (word === "ids" && hasValue) {
      const count = parseInteger(words[++at]!) ?? 0;
      if (count < 1) throw new CommandError("ERR numids must be a positive integer");
      texts = words.slice(at + 1, at + 1 + count);
      if (texts.length < count) throw new CommandError("ERR number of IDs doesn't match numids");
      at += count;
    } else throw new CommandError(`ERR Unrecognized XNACK option '${words[at]!}'`);
  }
  if (texts === undefined) throw new CommandError("ERR syntax error, expected IDS keyword");
  return { ids: texts.map((text) => parseId(text, 0n)), isForced, countAfter };
}

function xnack(client: Caller, args: string[]): void {
  const [, key, groupName] = args as [string, string, string];
  const stream = client.db.writeStream(key);
  const group = stream?.groups.get(groupName);
  if (stream === undefined || group === undefined) {
    throw new CommandError(`NOGROUP No such key '${key}' or consumer group '${groupName}'`);
  }
  const { ids, isForced, countAfter } = readRelease(args.slice(3));

  let released = 0;
  for (const id of ids) {
    const pending = group.pending.get(id);
    if (pending === undefined && (!isForced || stream.entries.get(id) === undefined)) continue;
    group.release(id, countAfter(pending?.count ?? 0));
    released++;
  }
  if (released > 0) client.db.touchMetadata(key, stream);
  client.int(released);
}

/** The commands of Redis 8.2. */
export const DELETION_COMMANDS: readonly CommandRow[] = [
  ["xdelex", -5, "wF", ONE_KEY, xdelex, "Removes entries of a stream, with regard to its groups"],
  ["xackdel", -6, "wF", ONE_KEY, xackdel, "Acknowledges entries and removes them"],
];

/** The commands of Redis 8.8. */
export const RELEASE_COMMANDS: readonly CommandRow[] = [
  ["xnack", -7, "wF", ONE_KEY, xnack, "Gives entries back to their group without acknowledging"],
];
