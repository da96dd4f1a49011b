/** Commands that read and write the elements of arrays. */
import { type Caller, type CommandRow, ONE_KEY } from "./caller.ts";
import { arrayIndex, bigInteger, integer, positiveLimit } from "./args.ts";
import { shrunk } from "./_collections.ts";
import { ArrayValue, MAX_INDEX } from "../data/array.ts";
import { INT64_MAX } from "../data/numbers.ts";
import { CommandError, SYNTAX_ERROR } from "../data/values.ts";

const INVALID_SIZE = new CommandError("ERR invalid size");
const INVALID_COUNT = new CommandError("ERR invalid COUNT");

/** The most places in the reply of ARGETRANGE. */
const MAX_RANGE = 1_000_000n;

function wrongArity({ engine }: Caller): CommandError {
  return new CommandError(`ERR wrong number of arguments for '${engine.running.name}' command`);
}

/** Writes an index, which is a big number where the protocol's integers end. */
export function replyIndex(client: Caller, index: number | bigint): void {
  if (index <= INT64_MAX) client.int(index);
  else if (client.resp === 2) client.bulk(String(index));
  else client.raw(`(${index}\r\n`);
}

/** Changes an array, which is made if it is absent, and replies with a number. */
function change(client: Caller, key: string, run: (array: ArrayValue) => number | bigint): void {
  const { db, engine } = client;
  const found = db.writeArray(key);
  const array = found ?? new ArrayValue();
  const result = run(array);
  if (found === undefined) db.put(key, array);
  db.touch(key, array);
  engine.pubsub.notify("a", engine.running.name, key, db.index);
  replyIndex(client, result);
}

/** Sets elements from an index on, and returns how many places were empty. */
function setFrom(array: ArrayValue, first: bigint, values: readonly string[]): number {
  return values.filter((value, i) => array.set(first + BigInt(i), value)).length;
}

function arset(client: Caller, [, key, indexText, ...values]: string[]): void {
  const first = arrayIndex(indexText!);
  if (first + BigInt(values.length - 1) > MAX_INDEX) {
    throw new CommandError("ERR array index overflow");
  }
  change(client, key!, (array) => setFrom(array, first, values));
}

function armset(client: Caller, [, key, ...pairs]: string[]): void {
  if (pairs.length % 2 !== 0) throw wrongArity(client);
  const indexes = pairs.filter((_, i) => i % 2 === 0).map((text) => arrayIndex(text));
  change(
    client,
    key!,
    (array) => indexes.filter((index, i) => array.set(index, pairs[2 * i + 1]!)).length,
  );
}

function arinsert(client: Caller, [, key, ...values]: string[]): void {
  change(client, key!, (array) => {
    const last = array.nextIndex + BigInt(values.length - 1);
    if (last > MAX_INDEX) throw new CommandError("ERR insert index overflow");
    setFrom(array, array.nextIndex, values);
    array.lastInserted = last;
    return last;
  });
}

/** Walks backward over the places from one on, and from the first place on to the last. */
function* newestFirst(array: ArrayValue, from: bigint): Generator<string | undefined> {
  for (let index = from;; index = (index === 0n ? array.length : index) - 1n) {
    yield array.elements.get(index);
  }
}

/** Lays out a ring for another size: its newest unbroken run of elements moves to the start. */
function resizeRing(array: ArrayValue, size: bigint): void {
  const { length, lastInserted } = array;
  const hasWrapped = lastInserted !== undefined && array.nextIndex < length;
  if (length === size || length < size && !hasWrapped) return;

  const kept: string[] = [];
  const most = Number(size < length ? size : length);
  for (const value of newestFirst(array, (lastInserted ?? length - 1n) % length)) {
    if (value === undefined || kept.length === most) break;
    kept.push(value);
  }
  array.refill(kept.reverse());
}

function arring(client: Caller, [, key, sizeText, ...values]: string[]): void {
  const size = bigInteger(sizeText!, INVALID_SIZE);
  if (size <= 0n) throw new CommandError("ERR size must be positive");
  change(client, key!, (array) => {
    resizeRing(array, size);
    for (const value of values) {
      array.lastInserted = array.nextIndex % size;
      array.set(array.lastInserted, value);
    }
    return array.lastInserted!;
  });
}

function arseek(client: Caller, args: string[]): void {
  const next = arrayIndex(args[2]!, MAX_INDEX + 1n);
  if (client.db.writeArray(args[1]!) === undefined) return client.int(0);
  change(client, args[1]!, (array) => {
    array.lastInserted = next === 0n ? undefined : next - 1n;
    return 1;
  });
}

/** Empties the places in ranges. */
function deleteRanges(client: Caller, key: string, ranges: readonly [bigint, bigint][]): void {
  const { db, engine } = client;
  const array = db.writeArray(key);
  if (array === undefined) return client.int(0);

  const before = array.elements.size;
  for (const [start, end] of ranges) {
    for (const [index] of [...array.between(start, end)]) array.delete(index);
  }
  if (array.elements.size < before) {
    engine.pubsub.notify("a", engine.running.name, key, db.index);
    shrunk(client, key, array, array.elements.size);
  }
  client.int(before - array.elements.size);
}

function ardel(client: Caller, [, key, ...texts]: string[]): void {
  const indexes = texts.map((text) => arrayIndex(text));
  deleteRanges(client, key!, indexes.map((index) => [index, index]));
}

function ardelrange(client: Caller, [, key, ...texts]: string[]): void {
  if (texts.length % 2 !== 0) throw wrongArity(client);
  const ranges: [bigint, bigint][] = [];
  for (let i = 0; i < texts.length; i += 2) {
    ranges.push([arrayIndex(texts[i]!), arrayIndex(texts[i + 1]!)]);
  }
  deleteRanges(client, key!, ranges);
}

function replyPlaces(client: Caller, values: readonly (string | undefined)[]): void {
  client.array(values.length);
  for (const value of values) client.bulkOrNull(value);
}

function arget(client: Caller, args: string[]): void {
  const array = client.db.readArray(args[1]!);
  const index = arrayIndex(args[2]!);
  client.bulkOrNull(array?.elements.get(index));
}

function armget(client: Caller, [, key, ...texts]: string[]): void {
  const array = client.db.readArray(key!);
  const indexes = texts.map((text) => arrayIndex(text));
  replyPlaces(client, indexes.map((index) => array?.elements.get(index)));
}

function argetrange(client: Caller, args: string[]): void {
  const [start, end] = [arrayIndex(args[2]!), arrayIndex(args[3]!)];
  const array = client.db.readArray(args[1]!);
  const distanceTo = (index: bigint): bigint => index < start ? start - index : index - start;
  if (distanceTo(end) >= MAX_RANGE) {
    throw new CommandError(`ERR range exceeds maximum of ${MAX_RANGE} items`);
  }

  const values = new Array<string | undefined>(Number(distanceTo(end)) + 1).fill(undefined);
  for (const [index, value] of array?.between(start, end) ?? []) {
    values[Number(distanceTo(index))] = value;
  }
  replyPlaces(client, values);
}

/** Writes elements with their indexes. */
export function replyElements(client: Caller, elements: readonly [bigint, string][]): void {
  client.array(elements.length);
  for (const [index, value] of elements) {
    client.array(2);
    replyIndex(client, index);
    client.bulk(value);
  }
}

function arscan(client: Caller, args: string[]): void {
  const [start, end] = [arrayIndex(args[2]!), arrayIndex(args[3]!)];
  const array = client.db.readArray(args[1]!);
  if (args.length !== 4 && args.length !== 6) throw wrongArity(client);
  if (args.length === 6 && args[4]!.toLowerCase() !== "limit") throw SYNTAX_ERROR;
  const limit = args.length === 6 ? positiveLimit(args[5]!) : Infinity;

  const found: [bigint, string][] = [];
  for (const element of array?.between(start, end) ?? []) {
    if (found.push(element) === limit) break;
  }
  replyElements(client, found);
}

function arlastitems(client: Caller, args: string[]): void {
  const count = integer(args[2]!, INVALID_COUNT);
  if (count <= 0) return client.array(0);
  if (args.length > 4) throw wrongArity(client);
  if (args.length === 4 && args[3]!.toLowerCase() !== "rev") throw SYNTAX_ERROR;
  const array = client.db.readArray(args[1]!);
  if (array === undefined) return client.array(0);

  const values: (string | undefined)[] = [];
  for (const value of newestFirst(array, array.lastInserted ?? array.length - 1n)) {
    if (values.push(value) === Math.min(count, array.elements.size)) break;
  }
  replyPlaces(client, args.length === 4 ? values : values.reverse());
}

function arnext(client: Caller, args: string[]): void {
  const next = client.db.readArray(args[1]!)?.nextIndex ?? 0n;
  if (next > MAX_INDEX) client.null();
  else replyIndex(client, next);
}

function arlen(client: Caller, args: string[]): void {
  replyIndex(client, client.db.readArray(args[1]!)?.length ?? 0);
}

function arcount(client: Caller, args: string[]): void {
  client.int(client.db.readArray(args[1]!)?.elements.size ?? 0);
}

/** The table. */
export const ARRAY_COMMANDS: readonly CommandRow[] = [
  ["arset", -4, "wmF", ONE_KEY, arset, "Sets elements of an array from an index on"],
  ["armset", -4, "wmF", ONE_KEY, armset, "Sets elements of an array at several indexes"],
  ["arinsert", -3, "wmF", ONE_KEY, arinsert, "Sets elements of an array at its cursor"],
  ["arring", -4, "wm", ONE_KEY, arring, "Adds to an array that is used as a ring buffer"],
  ["arseek", 3, "wF", ONE_KEY, arseek, "Moves the cursor of an array"],
  ["ardel", -3, "wF", ONE_KEY, ardel, "Removes elements of an array"],
  ["ardelrange", -4, "w", ONE_KEY, ardelrange, "Removes ranges of an array"],
  ["arget", 3, "rF", ONE_KEY, arget, "An element of an array"],
  ["armget", -3, "rF", ONE_KEY, armget, "Elements of an array"],
  ["argetrange", 4, "r", ONE_KEY, argetrange, "A range of an array, with its empty places"],
  ["arscan", -4, "r", ONE_KEY, arscan, "The elements in a range of an array, with their indexes"],
  ["arlastitems", -3, "r", ONE_KEY, arlastitems, "The elements before the cursor of an array"],
  ["arnext", 2, "rF", ONE_KEY, arnext, "The cursor of an array"],
  ["arlen", 2, "rF", ONE_KEY, arlen, "The highest index of an array, plus one"],
  ["arcount", 2, "rF", ONE_KEY, arcount, "Number of elements of an array"],
];
