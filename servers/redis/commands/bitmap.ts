/** Commands on the bits of strings. */
import { type Caller, type CommandRow, ONE_KEY } from "./caller.ts";
import { clampInString, integer, isBackward } from "./args.ts";
import { storeNothing } from "./_collections.ts";
import { parseInteger } from "../data/numbers.ts";
import {
  BytesValue,
  CommandError,
  NOT_INTEGER,
  SYNTAX_ERROR,
  toBytes,
  toByteString,
} from "../data/values.ts";

/** The reply for a position that no string can have. */
export const BIT_OFFSET: CommandError = new CommandError(
  "ERR bit offset is not an integer or out of range",
);
const BIT_VALUE = new CommandError("ERR bit is not an integer or out of range");

/** Bytes of a live string for reading, without a copy where it is stored as bytes. */
export function bytesOf(client: Caller, key: string): Uint8Array | undefined {
  const value = client.db.read(key);
  if (value instanceof BytesValue) return value.buffer.subarray(0, value.length);
  const text = client.db.readStringOf(value);
  return text === undefined ? undefined : toBytes(text);
}

/** A live string to change in place, made when absent, with at least `length` bytes. */
export function openBytes(client: Caller, key: string, length: number): BytesValue {
  let bytes = client.db.writeBytes(key);
  if (bytes === undefined) {
    bytes = new BytesValue("");
    client.db.put(key, bytes);
  }
  bytes.grow(length);
  return bytes;
}

function bitOffset(client: Caller, text: string): number {
  const offset = parseInteger(text);
  if (offset === undefined || offset < 0 || offset >= client.engine.maxBulkBytes * 8) {
    throw BIT_OFFSET;
  }
  return offset;
}

/** Reports that bits of a string have changed, or that it has grown. */
export function afterBitChange({ db, engine }: Caller, key: string, bytes: BytesValue): void {
  db.touch(key, bytes);
  engine.pubsub.notify("$", "setbit", key, db.index);
}

function setbit(client: Caller, args: string[]): void {
  const offset = bitOffset(client, args[2]!);
  if (args[3] !== "0" && args[3] !== "1") throw BIT_VALUE;
  const key = args[1]!;
  const bytes = openBytes(client, key, 0);
  const lengthBefore = bytes.length;

  const at = Math.floor(offset / 8);
  const shift = 7 - offset % 8;
  bytes.grow(at + 1);
  const old = bytes.buffer[at]! >> shift & 1;
  const flip = old ^ Number(args[3]);
  bytes.buffer[at]! ^= flip << shift;

  if (flip === 1 || bytes.length > lengthBefore) afterBitChange(client, key, bytes);
  client.int(old);
}

function getbit(client: Caller, args: string[]): void {
  const offset = bitOffset(client, args[2]!);
  const at = Math.floor(offset / 8);
  const value = client.db.read(args[1]!);
  let byte = 0;
  if (value instanceof BytesValue) byte = at < value.length ? value.buffer[at]! : 0;
  else {
    const text = client.db.readStringOf(value) ?? "";
    if (at < text.length) byte = text.charCodeAt(at);
  }
  client.int(byte >> (7 - offset % 8) & 1);
}

const ONES = new Uint8Array(256);
for (let i = 1; i < 256; i++) ONES[i] = ONES[i >> 1]! + (i & 1);

interface BitRange {
  /** First bit. */
  from: number;
  /** Bit after the last. */
  to: number;
}

/** Returns the bits between two indexes that count units of `unitBits`; null when there are none. */
function rangeOf(start: number, end: number, bytes: Uint8Array, unitBits: number): BitRange | null {
  const { first, last } = clampInString(start, end, bytes.length * 8 / unitBits);
  return first > last ? null : { from: first * unitBits, to: (last + 1) * unitBits };
}

function unitOf(text: string | undefined): number {
  const unit = (text ?? "byte").toLowerCase();
  if (unit === "bit") return 1;
  if (unit === "byte") return 8;
  throw SYNTAX_ERROR;
}

function bitcount(client: Caller, args: string[]): void {
  if (args.length > 5 || args.length === 3) throw SYNTAX_ERROR;
  const unitBits = unitOf(args[4]);
  const start = args[2] === undefined ? 0 : integer(args[2]);
  const end = args[3] === undefined ? -1 : integer(args[3]);
  const bytes = bytesOf(client, args[1]!);
  const range = bytes === undefined ? null : rangeOf(start, end, bytes, unitBits);
  if (range === null || isBackward(start, end)) return client.int(0);
  let count = 0;
  let at = range.from;
  while (at < range.to && at % 8 !== 0) {
    count += bytes![at >> 3]! >> (7 - at % 8) & 1;
    at++;
  }
  const lastByte = Math.floor(range.to / 8);
  for (let i = Math.floor(at / 8); i < lastByte && at < range.to; i++) {
    count += ONES[bytes![i]!]!;
    at += 8;
  }
  for (; at < range.to; at++) count += bytes![Math.floor(at / 8)]! >> (7 - at % 8) & 1;
  client.int(count);
}

function bitpos(client: Caller, args: string[]): void {
  if (args[2] !== "0" && args[2] !== "1") {
    if (parseInteger(args[2]!) === undefined) throw NOT_INTEGER;
    throw new CommandError("ERR The bit argument must be 1 or 0.");
  }
  if (args.length > 6) throw SYNTAX_ERROR;
  const bit = Number(args[2]);
  const unitBits = unitOf(args[5]);
  const start = args[3] === undefined ? 0 : integer(args[3]);
  const endGiven = args.length >= 5;
  const end = endGiven ? integer(args[4]!) : -1;
  const bytes = bytesOf(client, args[1]!);
  if (bytes === undefined) return client.int(bit === 1 ? -1 : 0);
  const range = rangeOf(start, end, bytes, unitBits);
  if (range === null) return client.int(-1);
  const skip = bit === 1 ? 0 : 0xff;
  for (let at = range.from; at < range.to;) {
    if (at % 8 === 0 && at + 8 <= range.to && bytes[at / 8] === skip) {
      at += 8;
      continue;
    }
    if ((bytes[Math.floor(at / 8)]! >> (7 - at % 8) & 1) === bit) return client.int(at);
    at++;
  }
  client.int(bit === 0 && !endGiven ? bytes.length * 8 : -1);
}

/** Combines a byte of the first source with the bits that are set in any of the others, and in several. */
type Combination = (first: number, inAny: number, inSeveral: number) => number;

/** The operations of BITOP since Redis 8.2. */
const COMBINATIONS: ReadonlyMap<string, Combination> = new Map<string, Combination>([
  ["diff", (first, inAny) => first & ~inAny],
  ["diff1", (first, inAny) => ~first & inAny],
  ["andor", (first, inAny) => first & inAny],
  ["one", (first, inAny, inSeveral) => (first ^ inAny) & ~inSeveral],
]);

function combineWithOthers(result: Uint8Array, others: Uint8Array[], combine: Combination): void {
  for (let i = 0; i < result.length; i++) {
    let inAny = 0;
    let inSeveral = 0;
    for (const other of others) {
      const byte = i < other.length ? other[i]! : 0;
      inSeveral |= inAny & byte;
      inAny |= byte;
    }
    result[i] = combine(result[i]!, inAny, inSeveral);
  }
}

function bitop(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const operation = args[1]!.toLowerCase();
  const combine = engine.has("8.2") ? COMBINATIONS.get(operation) : undefined;
  if (!combine && !["and", "or", "xor", "not"].includes(operation)) throw SYNTAX_ERROR;
  if (combine && operation !== "one" && args.length < 5) {
    throw new CommandError(
      `ERR BITOP ${operation.toUpperCase()} must be called with at least two source keys.`,
    );
  }
  if (operation === "not" && args.length !== 4) {
    throw new CommandError("ERR BITOP NOT must be called with a single source key.");
  }
  const target = args[2]!;
  const sources = args.slice(3).map((key) => bytesOf(client, key) ?? new Uint8Array(0));
  const length = Math.max(...sources.map((source) => source.length));
  if (length === 0) return storeNothing(client, target);
  const result = new Uint8Array(length);
  result.set(sources[0]!);
  if (combine) combineWithOthers(result, sources.slice(1), combine);
  else if (operation === "not") { for (let i = 0; i < length; i++) result[i] = ~result[i]!; }
  else {
    for (const source of sources.slice(1)) {
      const common = Math.min(source.length, length);
      if (operation === "and") {
        for (let i = 0; i < common; i++) result[i]! &= source[i]!;
        result.fill(0, common);
      } else if (operation === "or") { for (let i = 0; i < common; i++) result[i]! |= source[i]!; }
      else for (let i = 0; i < common; i++) result[i]! ^= source[i]!;
    }
  }
  db.put(target, toByteString(result));
  db.touch(target);
  engine.pubsub.notify("$", "set", target, db.index);
  client.int(length);
}

/** The table. */
export const BITMAP_COMMANDS: readonly CommandRow[] = [
  ["setbit", 4, "wm", ONE_KEY, setbit, "Sets a bit of a string"],
  ["getbit", 3, "rF", ONE_KEY, getbit, "A bit of a string"],
  ["bitcount", -2, "r", ONE_KEY, bitcount, "Number of bits that are set"],
  ["bitpos", -3, "r", ONE_KEY, bitpos, "First bit that is set or clear"],
  ["bitop", -4, "wm", [2, -1, 1], bitop, "Combines the bits of strings"],
];
