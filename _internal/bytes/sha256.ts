/** SHA-256 (FIPS 180-4) for short input, where a call of `node:crypto` costs more than the hashing. */

const BLOCK_BYTES = 64;
const DIGEST_BYTES = 32;
const ROUNDS = 64;
/** The padding has at least the byte 0x80, and the length in eight bytes. */
const MIN_PADDING_BYTES = 9;

interface Constants {
  initial: Int32Array;
  rounds: Int32Array;
}

type State = Record<0 | 1 | 2 | 3 | 4 | 5 | 6 | 7, number>;

let constants: Constants | undefined;

/** The constants are the first 32 bits of the fractions of the primes' square and cube roots. */
function makeConstants(): Constants {
  const primes: number[] = [];
  for (let number = 2; primes.length < ROUNDS; number++) {
    if (primes.findIndex((prime) => number % prime === 0) < 0) primes.push(number);
  }
  return {
    initial: Int32Array.from(primes.slice(0, 8), (prime) => Math.sqrt(prime) % 1 * 2 ** 32),
    rounds: Int32Array.from(primes, (prime) => Math.cbrt(prime) % 1 * 2 ** 32),
  };
}

function rotate(word: number, bits: number): number {
  return word >>> bits | word << 32 - bits;
}

/** The message schedule, whose first 16 words are the block. */
const words = /* @__PURE__ */ new Int32Array(ROUNDS);

/** Reads the block at an offset. The byte 0x80 and zeros follow the end of the message. */
function readBlock(message: Uint8Array, offset: number): void {
  const end = Math.min(message.length - offset, BLOCK_BYTES);
  let at = 0;
  for (; at + 4 <= end; at += 4) {
    const from = offset + at;
    words[at >> 2] = message[from]! << 24 | message[from + 1]! << 16 | message[from + 2]! << 8 |
      message[from + 3]!;
  }
  for (; at < BLOCK_BYTES; at++) {
    const byte = at < end ? message[offset + at]! : at === end ? 0x80 : 0;
    words[at >> 2] = words[at >> 2]! << 8 | byte;
  }
}

/** Adds the block that was read to a state. The working variables have the standard's names. */
function compress(state: Int32Array): void {
  for (let i = 16; i < ROUNDS; i++) {
    const far = words[i - 15]!;
    const near = words[i - 2]!;
    const sigma0 = rotate(far, 7) ^ rotate(far, 18) ^ far >>> 3;
    const sigma1 = rotate(near, 17) ^ rotate(near, 19) ^ near >>> 10;
    words[i] = words[i - 16]! + sigma0 + words[i - 7]! + sigma1;
  }

  const { rounds } = constants!;
  let { 0: a, 1: b, 2: c, 3: d, 4: e, 5: f, 6: g, 7: h } = state as unknown as State;
  for (let i = 0; i < ROUNDS; i++) {
    const choice = e & f ^ ~e & g;
    const majority = a & b ^ a & c ^ b & c;
    const input = words[i]! + rounds[i]!;
    const first = h + (rotate(e, 6) ^ rotate(e, 11) ^ rotate(e, 25)) + choice + input | 0;
    const second = (rotate(a, 2) ^ rotate(a, 13) ^ rotate(a, 22)) + majority;
    h = g;
    g = f;
    f = e;
    e = d + first | 0;
    d = c;
    c = b;
    b = a;
    a = first + second | 0;
  }

  state[0]! += a;
  state[1]! += b;
  state[2]! += c;
  state[3]! += d;
  state[4]! += e;
  state[5]! += f;
  state[6]! += g;
  state[7]! += h;
}

function initialState(): Int32Array {
  return (constants ??= makeConstants()).initial.slice();
}

/** Hashes a block of 64 bytes with which many messages begin, for {@linkcode sha256}. */
export function hashPrefix(block: Uint8Array): Int32Array {
  const state = initialState();
  readBlock(block, 0);
  compress(state);
  return state;
}

/** Returns the digest of a message, or of the block of `prefix` followed by the message. */
export function sha256(message: Uint8Array, prefix?: Int32Array): Uint8Array<ArrayBuffer> {
  const state = prefix?.slice() ?? initialState();
  const bits = (message.length + (prefix ? BLOCK_BYTES : 0)) * 8;
  const end = message.length + MIN_PADDING_BYTES;
  for (let offset = 0; offset < end; offset += BLOCK_BYTES) {
    readBlock(message, offset);
    if (offset + BLOCK_BYTES >= end) {
      words[14] = bits / 2 ** 32;
      words[15] = bits;
    }
    compress(state);
  }

  const digest = new Uint8Array(DIGEST_BYTES);
  for (let i = 0; i < DIGEST_BYTES; i++) digest[i] = state[i >> 2]! >> 24 - 8 * (i & 3);
  return digest;
}
