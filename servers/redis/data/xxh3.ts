/** XXH3 with 64 bits, the default secret and no seed, after xxHash's `doc/xxhash_spec.md`: the hash of `DIGEST`. */
import { Buffer } from "node:buffer";

const SECRET = Buffer.from(
  "b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671fcb79e64eccc0e578825ad07dccff7221" +
    "b8084674f743248ee03590e6813a264c3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8" +
    "a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364eac5ac8334d3ebc3c581a0fffa1363eb" +
    "170ddd51b7f0da49d316552629d4689e2b16be587d47a1fc8ff8b8d17ad031ce45cb3a8f95160428afd7fbcabb4b407e",
  "hex",
);
const PRIME32_1 = 0x9e3779b1n;
const PRIME32_2 = 0x85ebca77n;
const PRIME32_3 = 0xc2b2ae3dn;
const PRIME64_1 = 0x9e3779b185ebca87n;
const PRIME64_2 = 0xc2b2ae3d27d4eb4fn;
const PRIME64_3 = 0x165667b19e3779f9n;
const PRIME64_4 = 0x85ebca77c2b2ae63n;
const PRIME64_5 = 0x27d4eb2f165667c5n;
const PRIME_MX1 = 0x165667919e3779f9n;
const PRIME_MX2 = 0x9fb21c651e98df25n;
const STRIPE_BYTES = 64;
const STRIPES_PER_BLOCK = 16;

const secretView = new DataView(SECRET.buffer, SECRET.byteOffset, SECRET.length);
const wrap = (value: bigint): bigint => BigInt.asUintN(64, value);
const secret = (at: number): bigint => secretView.getBigUint64(at, true);
const shifted = (value: bigint, bits: bigint): bigint => value ^ value >> bits;
const rotated = (value: bigint, bits: bigint): bigint => wrap(value << bits) | value >> 64n - bits;

/** Multiplies to 128 bits, and folds the halves. */
function folded(a: bigint, b: bigint): bigint {
  return wrap(shifted(a * b, 64n));
}

function avalanche(value: bigint): bigint {
  return shifted(wrap(shifted(wrap(value), 37n) * PRIME_MX1), 32n);
}

function avalancheOfXxh64(value: bigint): bigint {
  const first = wrap(shifted(value, 33n) * PRIME64_2);
  return shifted(wrap(shifted(first, 29n) * PRIME64_3), 32n);
}

function hashUpTo3(input: DataView): bigint {
  const length = input.byteLength;
  if (length === 0) return avalancheOfXxh64(secret(56) ^ secret(64));
  const combined = input.getUint8(length - 1) | length << 8 | input.getUint8(0) << 16 |
    input.getUint8(length >> 1) << 24;
  const key = secretView.getUint32(0, true) ^ secretView.getUint32(4, true);
  return avalancheOfXxh64(BigInt((key ^ combined) >>> 0));
}

function hashUpTo8(input: DataView): bigint {
  const length = input.byteLength;
  const combined = BigInt(input.getUint32(0, true)) << 32n |
    BigInt(input.getUint32(length - 4, true));
  const keyed = secret(8) ^ secret(16) ^ combined;
  const mixed = wrap((keyed ^ rotated(keyed, 49n) ^ rotated(keyed, 24n)) * PRIME_MX2);
  return shifted(wrap((mixed ^ (mixed >> 35n) + BigInt(length)) * PRIME_MX2), 28n);
}

function hashUpTo16(input: DataView): bigint {
  const length = input.byteLength;
  const low = secret(24) ^ secret(32) ^ input.getBigUint64(0, true);
  const high = secret(40) ^ secret(48) ^ input.getBigUint64(length - 8, true);
  const swappedLow = secretView.getBigUint64(24) ^ secretView.getBigUint64(32) ^
    input.getBigUint64(0);
  return avalanche(BigInt(length) + swappedLow + high + folded(low, high));
}

function mix(input: DataView, at: number, secretAt: number): bigint {
  return folded(
    input.getBigUint64(at, true) ^ secret(secretAt),
    input.getBigUint64(at + 8, true) ^ secret(secretAt + 8),
  );
}

function hashUpTo128(input: DataView): bigint {
  const length = input.byteLength;
  let sum = BigInt(length) * PRIME64_1;
  for (let i = 0; i * 32 < length; i++) {
    sum += mix(input, i * 16, i * 32) + mix(input, length - 16 * (i + 1), i * 32 + 16);
  }
  return avalanche(sum);
}

function hashUpTo240(input: DataView): bigint {
  const length = input.byteLength;
  let sum = BigInt(length) * PRIME64_1;
  for (let i = 0; i < 8; i++) sum += mix(input, i * 16, i * 16);
  sum = avalanche(sum);
  for (let i = 8; i < length >> 4; i++) sum += mix(input, i * 16, (i - 8) * 16 + 3);
  return avalanche(sum + mix(input, length - 16, 119));
}

/** The typed array wraps its sums, so that V8 needs no BigInt on the heap for them. */
function addStripe(lanes: BigUint64Array, input: DataView, at: number, secretAt: number): void {
  for (let i = 0; i < lanes.length; i++) {
    const word = input.getBigUint64(at + i * 8, true);
    const keyed = word ^ secret(secretAt + i * 8);
    lanes[i ^ 1]! += word;
    lanes[i]! += (keyed & 0xffffffffn) * (keyed >> 32n);
  }
}

function hashLong(input: DataView): bigint {
  const length = input.byteLength;
  const lanes = BigUint64Array.of(
    PRIME32_3,
    PRIME64_1,
    PRIME64_2,
    PRIME64_3,
    PRIME64_4,
    PRIME32_2,
    PRIME64_5,
    PRIME32_1,
  );
  const lastSecret = SECRET.length - STRIPE_BYTES;
  for (let stripe = 0; (stripe + 1) * STRIPE_BYTES < length; stripe++) {
    addStripe(lanes, input, stripe * STRIPE_BYTES, stripe % STRIPES_PER_BLOCK * 8);
    if ((stripe + 1) % STRIPES_PER_BLOCK !== 0) continue;
    for (let i = 0; i < lanes.length; i++) {
      lanes[i] = (shifted(lanes[i]!, 47n) ^ secret(lastSecret + i * 8)) * PRIME32_1;
    }
  }
  addStripe(lanes, input, length - STRIPE_BYTES, lastSecret - 7);

  let sum = BigInt(length) * PRIME64_1;
  for (let i = 0; i < lanes.length; i += 2) {
    sum += folded(lanes[i]! ^ secret(11 + i * 8), lanes[i + 1]! ^ secret(19 + i * 8));
  }
  return avalanche(sum);
}

const BY_LENGTH: readonly [most: number, hash: (input: DataView) => bigint][] = [
  [3, hashUpTo3],
  [8, hashUpTo8],
  [16, hashUpTo16],
  [128, hashUpTo128],
  [240, hashUpTo240],
  [Infinity, hashLong],
];

/** Returns the hash as 16 hexadecimal digits. */
export function xxh3(bytes: Uint8Array): string {
  const [, hash] = BY_LENGTH.find(([most]) => bytes.length <= most)!;
  const value = hash(new DataView(bytes.buffer, bytes.byteOffset, bytes.length));
  return value.toString(16).padStart(16, "0");
}
