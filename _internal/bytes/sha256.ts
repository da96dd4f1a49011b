/** SHA-256 (FIPS 180-4) for hosts without `node:crypto`, whose own digest is only asynchronous. */

const BLOCK_BYTES = 64;
const ROUNDS = 64;
/** The padding has at least the byte 0x80, and the length in eight bytes. */
const MIN_PADDING_BYTES = 9;

interface Constants {
  initial: Int32Array;
  rounds: Int32Array;
}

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

function pad(message: Uint8Array): DataView {
  const blocks = Math.ceil((message.length + MIN_PADDING_BYTES) / BLOCK_BYTES);
  const padded = new Uint8Array(blocks * BLOCK_BYTES);
  padded.set(message);
  padded[message.length] = 0x80;

  const view = new DataView(padded.buffer);
  view.setBigUint64(padded.length - 8, BigInt(message.length) * 8n);
  return view;
}

function scheduleOf(padded: DataView, offset: number): Int32Array {
  const words = new Int32Array(ROUNDS);
  for (let i = 0; i < 16; i++) words[i] = padded.getInt32(offset + 4 * i);
  for (let i = 16; i < ROUNDS; i++) {
    const far = words[i - 15]!;
    const near = words[i - 2]!;
    const sigma0 = rotate(far, 7) ^ rotate(far, 18) ^ far >>> 3;
    const sigma1 = rotate(near, 17) ^ rotate(near, 19) ^ near >>> 10;
    words[i] = words[i - 16]! + sigma0 + words[i - 7]! + sigma1;
  }
  return words;
}

/** Advances the eight working variables, which the standard calls a to h, by one round. */
function runRound(state: Int32Array, input: number): void {
  const a = state[0]!;
  const e = state[4]!;
  const choice = e & state[5]! ^ ~e & state[6]!;
  const majority = a & state[1]! ^ a & state[2]! ^ state[1]! & state[2]!;
  const first = state[7]! + (rotate(e, 6) ^ rotate(e, 11) ^ rotate(e, 25)) + choice + input;
  const second = (rotate(a, 2) ^ rotate(a, 13) ^ rotate(a, 22)) + majority;

  state.copyWithin(1, 0);
  state[0] = first + second;
  state[4]! += first;
}

/** Returns the digest. It is meant for short input, such as a secret or a cookie. */
export function sha256(message: Uint8Array): Uint8Array<ArrayBuffer> {
  const { initial, rounds } = constants ??= makeConstants();
  const padded = pad(message);
  const hash = initial.slice();

  for (let offset = 0; offset < padded.byteLength; offset += BLOCK_BYTES) {
    const words = scheduleOf(padded, offset);
    const state = hash.slice();
    for (let i = 0; i < ROUNDS; i++) runRound(state, words[i]! + rounds[i]!);
    for (let i = 0; i < hash.length; i++) hash[i]! += state[i]!;
  }

  const digest = new DataView(new ArrayBuffer(hash.byteLength));
  for (let i = 0; i < hash.length; i++) digest.setInt32(4 * i, hash[i]!);
  return new Uint8Array(digest.buffer);
}
