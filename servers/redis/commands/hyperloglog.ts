/**
 * HyperLogLog commands; values are strings in the layout of Redis.
 *
 * Header of 16 bytes: "HYLL", encoding (0 dense, 1 sparse), three zeros, cached cardinality (little
 * endian, top bit set when stale). Dense: 16384 registers of 6 bits, least significant bits first. Sparse:
 * runs of equal registers. A byte below 0x40 is a run of up to 64 zeros; one below 0x80 begins a length of
 * 14 bits for a longer run; any other has a rank in five bits and a length in two. All are stored less one.
 *
 * The estimator is Ertl's improved one (arXiv 1702.01284), the hash MurmurHash64A with seed 0xadc83b19.
 */
import { bytesOf } from "./bitmap.ts";
import { ALL_KEYS, type Caller, type CommandRow, NO_KEYS, ONE_KEY, SECOND_KEY } from "./caller.ts";
import { type BytesValue, CommandError, toBytes, toByteString } from "../data/values.ts";

const REGISTERS = 16_384;
const DENSE_BYTES = 16 + REGISTERS * 6 / 8;
const BITS = 50;
/** The byte in the header for the dense encoding. */
const DENSE = 0;

const NOT_HLL = new CommandError("WRONGTYPE Key is not a valid HyperLogLog string value.");
const CORRUPT = new CommandError("INVALIDOBJ Corrupted HLL object detected");

const M_LOW = 0x5bd1e995;
const M_HIGH = 0xc6a4a793;

/** Low and high halves of a 64-bit product. */
function multiply(aLow: number, aHigh: number, bLow: number, bHigh: number): [number, number] {
  const a0 = aLow & 0xffff;
  const a1 = aLow >>> 16;
  const b0 = bLow & 0xffff;
  const b1 = bLow >>> 16;
  const p00 = a0 * b0;
  const middle = a1 * b0 + (p00 >>> 16);
  const middle2 = a0 * b1 + (middle & 0xffff);
  const low = ((middle2 & 0xffff) << 16 | (p00 & 0xffff)) >>> 0;
  const carry = a1 * b1 + Math.floor(middle / 65_536) + Math.floor(middle2 / 65_536);
  const high = (carry + Math.imul(aLow, bHigh) + Math.imul(aHigh, bLow)) >>> 0;
  return [low, high];
}

/** MurmurHash64A of a byte string: low and high halves. */
function murmur64(text: string): [number, number] {
  const length = text.length;
  let [low, high] = multiply(length >>> 0, 0, M_LOW, M_HIGH);
  low = (low ^ 0xadc83b19) >>> 0;
  const blocks = length & ~7;
  for (let i = 0; i < blocks; i += 8) {
    let kLow = (text.charCodeAt(i) | text.charCodeAt(i + 1) << 8 | text.charCodeAt(i + 2) << 16 |
      text.charCodeAt(i + 3) << 24) >>> 0;
    let kHigh =
      (text.charCodeAt(i + 4) | text.charCodeAt(i + 5) << 8 | text.charCodeAt(i + 6) << 16 |
        text.charCodeAt(i + 7) << 24) >>> 0;
    [kLow, kHigh] = multiply(kLow, kHigh, M_LOW, M_HIGH);
    kLow = (kLow ^ kHigh >>> 15) >>> 0;
    [kLow, kHigh] = multiply(kLow, kHigh, M_LOW, M_HIGH);
    low = (low ^ kLow) >>> 0;
    high = (high ^ kHigh) >>> 0;
    [low, high] = multiply(low, high, M_LOW, M_HIGH);
  }
  if (length > blocks) {
    for (let i = blocks; i < length; i++) {
      const shift = (i - blocks) * 8;
      if (shift < 32) low = (low ^ text.charCodeAt(i) << shift) >>> 0;
      else high = (high ^ text.charCodeAt(i) << (shift - 32)) >>> 0;
    }
    [low, high] = multiply(low, high, M_LOW, M_HIGH);
  }
  low = (low ^ high >>> 15) >>> 0;
  [low, high] = multiply(low, high, M_LOW, M_HIGH);
  low = (low ^ high >>> 15) >>> 0;
  return [low, high];
}

/** Register and rank of an element. */
function positionOf(text: string): [number, number] {
  const [low, high] = murmur64(text);
  const index = low & (REGISTERS - 1);
  const restLow = (low >>> 14 | high << 18) >>> 0;
  const restHigh = (high >>> 14 | 1 << (BITS - 32)) >>> 0;
  const zeros = restLow !== 0
    ? 31 - Math.clz32(restLow & -restLow)
    : 32 + 31 - Math.clz32(restHigh & -restHigh);
  return [index, zeros + 1];
}

/** Registers of a value. @throws the reply. */
function decode(value: Uint8Array): Uint8Array {
  if (
    value.length < 16 || value[0] !== 72 || value[1] !== 89 || value[2] !== 76 || value[3] !== 76 ||
    value[4]! > 1
  ) {
    throw NOT_HLL;
  }
  const registers = new Uint8Array(REGISTERS);
  if (value[4] === DENSE) {
    if (value.length !== DENSE_BYTES) throw NOT_HLL;
    for (let i = 0; i < REGISTERS; i++) {
      const bit = i * 6;
      const at = 16 + (bit >> 3);
      registers[i] = (value[at]! >> (bit & 7) | (value[at + 1] ?? 0) << (8 - (bit & 7))) & 63;
    }
    return registers;
  }
  let register = 0;
  for (let at = 16; at < value.length; at++) {
    const code = value[at]!;
    let run: number;
    let rank = 0;
    if (code >= 0x80) {
      run = (code & 3) + 1;
      rank = (code >> 2 & 31) + 1;
    } else if (code >= 0x40) run = ((code & 63) << 8 | value[++at]!) + 1;
    else run = code + 1;
    if (register + run > REGISTERS) throw CORRUPT;
    registers.fill(rank, register, register + run);
    register += run;
  }
  if (register !== REGISTERS) throw CORRUPT;
  return registers;
}

function header(encoding: number, size: number): Uint8Array {
  const bytes = new Uint8Array(size);
  bytes.set([72, 89, 76, 76, encoding, 0, 0, 0]);
  return bytes;
}

/** Value with these registers: sparse while that is short, and no rank is above 32. */
function encode(registers: Uint8Array, maxSparse: number, forceDense: boolean): Uint8Array {
  if (!forceDense) {
    const codes: number[] = [];
    let sparse = true;
    for (let i = 0; i < REGISTERS && sparse;) {
      const rank = registers[i]!;
      let run = 1;
      while (i + run < REGISTERS && registers[i + run] === rank) run++;
      i += run;
      if (rank > 32) sparse = false;
      else if (rank === 0) {
        while (run > 0) {
          const part = Math.min(run, REGISTERS);
          if (part > 64) codes.push(0x40 | (part - 1) >> 8, (part - 1) & 0xff);
          else codes.push(part - 1);
          run -= part;
        }
      } else {
        for (; run > 0; run -= 4) codes.push(0x80 | (rank - 1) << 2 | (Math.min(run, 4) - 1));
      }
      if (codes.length + 16 > maxSparse) sparse = false;
    }
    if (sparse) {
      const bytes = header(1, 16 + codes.length);
      bytes.set(codes, 16);
      return bytes;
    }
  }
  const bytes = header(DENSE, DENSE_BYTES);
  for (let i = 0; i < REGISTERS; i++) {
    const bit = i * 6;
    const at = 16 + (bit >> 3);
    bytes[at]! |= registers[i]! << (bit & 7) & 0xff;
    if ((bit & 7) > 2) bytes[at + 1]! |= registers[i]! >> (8 - (bit & 7));
  }
  return bytes;
}

/** The number of terms after which the series below add nothing to a double. */
const SERIES_TERMS = 64;

/** Sums `term(k)` for k from 1 to `count`, beginning with the last and smallest. */
function sumOf(count: number, term: (k: number) => number): number {
  let sum = 0;
  for (let k = count; k > 0; k--) sum += term(k);
  return sum;
}

/** Ertl's series σ, for the share of registers that are empty. */
function sigma(share: number): number {
  return share + sumOf(SERIES_TERMS, (k) => share ** (2 ** k) * 2 ** (k - 1));
}

/** Ertl's series τ, for the share of registers that are not full. */
function tau(share: number): number {
  return (1 - share - sumOf(SERIES_TERMS, (k) => (1 - share ** (2 ** -k)) ** 2 / 2 ** k)) / 3;
}

/** Estimates the cardinality from the mean of 2^-rank, with the series in place of the two extreme ranks. */
function estimate(registers: Uint8Array): number {
  const counts = new Uint16Array(64);
  for (let i = 0; i < REGISTERS; i++) counts[registers[i]!]!++;
  const shareOf = (rank: number): number => counts[rank]! / REGISTERS;

  const ofEmpty = sigma(shareOf(0));
  const ofFull = tau(1 - shareOf(BITS + 1)) / 2 ** BITS;
  const ofOthers = sumOf(BITS, (rank) => shareOf(rank) / 2 ** rank);
  return Math.round(REGISTERS / (2 * Math.LN2 * (ofEmpty + ofOthers + ofFull)));
}

/** Stores changed registers. The key's cached cardinality stays in the header, marked as stale. */
function storeHll(client: Caller, key: string, bytes: Uint8Array): void {
  const before = client.db.peek(key) as string | BytesValue | undefined;
  if (typeof before === "string") bytes.set(toBytes(before.slice(8, 16)), 8);
  else if (before !== undefined) bytes.set(before.buffer.subarray(8, 16), 8);

  bytes[15]! |= 0x80;
  client.db.put(key, toByteString(bytes), true);
}

function pfadd(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const key = args[1]!;
  // A write to an absent key is not a miss.
  const current = db.peek(key) === undefined ? undefined : bytesOf(client, key);
  const fresh = current === undefined;
  const dense = current !== undefined && current.length > 4 && current[4] === DENSE;
  let changed = fresh;
  if (dense && current.length === DENSE_BYTES) {
    // In place: the common case of a value that has grown.
    decodeHeader(current);
    let bytes: BytesValue | undefined;
    for (let i = 2; i < args.length; i++) {
      const [index, rank] = positionOf(args[i]!);
      const bit = index * 6;
      const at = 16 + (bit >> 3);
      const source = bytes?.buffer ?? current;
      const old = (source[at]! >> (bit & 7) | (source[at + 1] ?? 0) << (8 - (bit & 7))) & 63;
      if (rank <= old) continue;
      bytes ??= db.writeBytes(key)!;
      const { buffer } = bytes;
      buffer[at] = buffer[at]! & ~(63 << (bit & 7)) | rank << (bit & 7) & 0xff;
      if ((bit & 7) > 2) {
        buffer[at + 1] = buffer[at + 1]! & ~(63 >> (8 - (bit & 7))) | rank >> (8 - (bit & 7));
      }
      buffer[15]! |= 0x80;
      changed = true;
    }
  } else {
    const registers = current === undefined ? new Uint8Array(REGISTERS) : decode(current);
    for (let i = 2; i < args.length; i++) {
      const [index, rank] = positionOf(args[i]!);
      if (rank > registers[index]!) {
        registers[index] = rank;
        changed = true;
      }
    }
    if (changed) {
      storeHll(client, key, encode(registers, engine.config.number("hll-sparse-max-bytes"), false));
    }
  }
  if (changed) {
    db.touch(key, db.dict.get(key));
    engine.pubsub.notify("$", "pfadd", key, db.index);
  }
  client.int(changed ? 1 : 0);
}

function decodeHeader(value: Uint8Array): void {
  if (value[0] !== 72 || value[1] !== 89 || value[2] !== 76 || value[3] !== 76) throw NOT_HLL;
}

/** Returns the registers of the union of some keys, and the encodings that they have. */
function unionOf(client: Caller, keys: string[]): { registers: Uint8Array; encodings: number[] } {
  const registers = new Uint8Array(REGISTERS);
  const encodings = keys.flatMap((key) => {
    const value = bytesOf(client, key);
    if (value === undefined) return [];
    const other = decode(value);
    for (let i = 0; i < REGISTERS; i++) if (other[i]! > registers[i]!) registers[i] = other[i]!;
    return value[4]!;
  });
  return { registers, encodings };
}

function pfcount(client: Caller, args: string[]): void {
  const { db } = client;
  if (args.length > 2) return client.int(estimate(unionOf(client, args.slice(1)).registers));

  const value = bytesOf(client, args[1]!);
  if (value === undefined) return client.int(0);
  if (value.length < 16) throw NOT_HLL;
  decodeHeader(value);
  const view = new DataView(value.buffer, value.byteOffset, value.byteLength);
  if ((value[15]! & 0x80) === 0) {
    decode(value);
    return client.int(view.getBigUint64(8, true));
  }
  const count = estimate(decode(value));
  const bytes = db.writeBytes(args[1]!)!;
  new DataView(bytes.buffer.buffer, bytes.buffer.byteOffset).setBigUint64(8, BigInt(count), true);
  db.touch(args[1]!, bytes);
  client.int(count);
}

function pfmerge(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const { registers, encodings } = unionOf(client, args.slice(1));
  const maxSparse = engine.config.number("hll-sparse-max-bytes");

  storeHll(client, args[1]!, encode(registers, maxSparse, encodings.includes(DENSE)));
  db.touch(args[1]!);
  engine.pubsub.notify("$", "pfadd", args[1]!, db.index);
  client.ok();
}

/** Stores a sparse value as a dense one, and returns whether it was sparse. */
function toDense(client: Caller, key: string, value: Uint8Array, registers: Uint8Array): boolean {
  if (value[4] === DENSE) return false;

  const bytes = encode(registers, 0, true);
  bytes.set(value.subarray(8, 16), 8);
  client.db.put(key, toByteString(bytes), true);
  client.db.touch(key);
  return true;
}

function pfdebug(client: Caller, args: string[]): void {
  const what = args[1]!.toLowerCase();
  const value = bytesOf(client, args[2]!);
  if (value === undefined) throw new CommandError("ERR The specified key does not exist");
  const registers = decode(value);
  if (what === "getreg") {
    toDense(client, args[2]!, value, registers);
    client.array(REGISTERS);
    for (const register of registers) client.int(register);
  } else if (what === "encoding") client.simple(value[4] === DENSE ? "dense" : "sparse");
  else if (what === "todense") client.int(Number(toDense(client, args[2]!, value, registers)));
  else throw new CommandError(`ERR Unknown PFDEBUG subcommand '${args[1]!}'`);
}

function pfselftest(client: Caller): void {
  const registers = new Uint8Array(REGISTERS);
  for (let i = 0; i < REGISTERS; i++) registers[i] = i * 7 & 63;
  const again = decode(encode(registers, 0, true));
  if (again.some((value, i) => value !== registers[i])) {
    throw new CommandError("ERR TESTFAILED dense registers");
  }
  client.ok();
}

/** The table. */
export const HYPERLOGLOG_COMMANDS: readonly CommandRow[] = [
  ["pfadd", -2, "wmF", ONE_KEY, pfadd, "Adds elements to a HyperLogLog"],
  ["pfcount", -2, "r", ALL_KEYS, pfcount, "Estimated number of distinct elements"],
  ["pfmerge", -2, "wm", ALL_KEYS, pfmerge, "Merges HyperLogLogs"],
  ["pfdebug", 3, "wma", SECOND_KEY, pfdebug, "Internals of a HyperLogLog"],
  ["pfselftest", 1, "a", NO_KEYS, (c) => pfselftest(c), "Checks the implementation"],
];
