/** Seeded values of every type that HTML's structured clone algorithm knows, and of every scalar type of Protocol Buffers. */
import type { Random } from "../../_internal/random.ts";

export class Point {
  constructor(public x: unknown) {}
}

/** Its state is private, so only `toJSON()` can tell it. */
export class Tally {
  #count = 0;

  add(): void {
    this.#count++;
  }

  toJSON(): object {
    return { count: this.#count };
  }
}

const NUMBERS = [0, -0, NaN, Infinity, -Infinity, Number.MIN_VALUE, Number.MAX_VALUE, 0.1];
const KEYS = Object.getOwnPropertyNames(Object.prototype).filter((name) => name !== "constructor");
/** The first and last code units of UTF-8's lengths and of the surrogates, and those that decoders treat specially. */
const UNITS = [0, 34, 92, 97, 0x7f, 0x80, 0x7ff, 0x800, 0xd800, 0xdbff, 0xdc00, 0xfeff, 0xffff];
const MAX_DATE_MS = 8.64e15;

/** A number at or beside a power of two, where formats change their size. */
function drawBigInt(random: Random, maxBits: number): bigint {
  const size = 2n ** BigInt(random.below(maxBits + 1)) + BigInt(random.below(3) - 1);
  return random.chance(0.5) ? size : -size;
}

function drawText(random: Random): string {
  const units = Array.from({ length: random.below(4) }, () => random.pick(UNITS));
  return String.fromCharCode(...units) + "x".repeat(random.pick([0, 0, 22, 30, 254]));
}

function drawBytes(random: Random): Uint8Array<ArrayBuffer> {
  return Uint8Array.from({ length: random.pick([0, 3, 256]) }, () => random.below(256));
}

type Draw = (random: Random, item: () => unknown) => unknown;

const several = <Item>(random: Random, item: () => Item) =>
  Array.from({ length: random.below(4) }, item);

const PRIMITIVES: Draw[] = [
  (random) => random.pick([undefined, null, true, false]),
  (random) => random.pick(NUMBERS),
  (random) => Number(drawBigInt(random, 70)),
  (random) => drawBigInt(random, random.pick([70, 70, 3_000])),
  drawText,
];

const DATA: Draw[] = [
  (random) => new Date(Math.round(random.between(-1, 1) * random.pick([2e12, MAX_DATE_MS]))),
  drawBytes,
  (random) => drawBytes(random).buffer,
  (random, item) => several(random, item),
  (random, item) => {
    const key = () => random.chance(0.3) ? random.pick(KEYS) : drawText(random);
    return Object.fromEntries(several(random, () => [key(), item()]));
  },
  (random, item) => new Map(several(random, () => [random.pick(PRIMITIVES)(random, item), item()])),
  (random, item) => new Set(several(random, () => random.pick(PRIMITIVES)(random, item))),
  (_random, item) => new Point(item()),
  () => new Tally(),
];

const TYPED_ARRAYS = Object.getOwnPropertyNames(globalThis)
  .filter((name) =>
    /^(Big)?(Int|Uint|Float)\d+(Clamped)?Array$/.test(name) && name !== "Uint8Array"
  );

/** The rest of the algorithm's list, which no codec carries. */
const OPAQUE: Draw[] = [
  (random) => new (Reflect.get(globalThis, random.pick(TYPED_ARRAYS)))(2),
  () => new DataView(new ArrayBuffer(2)),
  (random) => Object(random.pick([true, 1, "a", 1n])),
  () => /a/g,
  (random) => new (random.pick([Error, RangeError, TypeError, DOMException]))("a"),
  () => new Date(NaN),
];

/** Draws a value that nests up to `depth` levels. */
export function drawValue(random: Random, depth: number): unknown {
  const isLeaf = depth === 0 || random.chance(0.3);
  const kinds = random.chance(0.03) ? OPAQUE : isLeaf ? PRIMITIVES : DATA;
  return random.pick(kinds)(random, () => drawValue(random, depth - 1));
}

/** Changes every object in a value, as a caller may once its call has returned. */
export function scramble(value: unknown): void {
  if (typeof value !== "object" || value === null) return;

  if (value instanceof Tally) value.add();
  else if (value instanceof Date) value.setTime(7);
  else if (value instanceof ArrayBuffer) new Uint8Array(value).fill(7);
  else if (value instanceof Uint8Array) value.fill(7);
  else if (value instanceof Map || value instanceof Set) {
    value.forEach(scramble);
    value.clear();
  } else {
    Object.values(value).forEach(scramble);
    if (Array.isArray(value)) value.length = 0;
    else Object.assign(value, { x: "later" });
  }
}

const integer = (bits: number) => (random: Random) => drawBigInt(random, bits + 1);
const small = (random: Random) => Number(drawBigInt(random, 33));

/** The scalar types of `descriptor.proto`, each with values in and just outside of its range. */
export const PROTOBUF_SCALARS: Readonly<Record<string, (random: Random) => unknown>> = {
  double: (random) => random.pick(NUMBERS),
  float: (random) => Math.fround(random.pick(NUMBERS)),
  int64: integer(64),
  uint64: integer(64),
  int32: small,
  fixed64: integer(64),
  fixed32: small,
  bool: (random) => random.chance(0.5),
  string: drawText,
  bytes: drawBytes,
  uint32: small,
  sfixed32: small,
  sfixed64: integer(64),
  sint32: small,
  sint64: integer(64),
};
