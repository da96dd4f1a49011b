/**
 * bcrypt (Provos and Mazières, 1999).
 * A hash is `$2a$`, two digits of cost, `$`, then 16 bytes of salt and 23 of digest in a base 64 of its own.
 *
 * @module
 */
import { requireBuiltIn } from "./built_in.ts";
import { immediate } from "./time.ts";

/** Blowfish's state: the subkeys, then four S-boxes of 256 words. */
const SUBKEYS = 18;
const STATE_WORDS = SUBKEYS + 4 * 256;
/** About two milliseconds of work. */
const ROUNDS_PER_STEP = 32;
const ALPHANUMERIC = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
const BASE64 = `${ALPHANUMERIC}+/`;
const BCRYPT64 = `./${ALPHANUMERIC}`;
const SALT = /^\$2[aby]\$(0[4-9]|[12]\d|3[01])\$([./A-Za-z\d]{22})/;
const NO_SALT = new Int32Array(4);

let initialState: Int32Array | undefined;

/** The fractional part of π, by Machin's formula: Blowfish's initial state. */
function piWords(): Int32Array {
  const guardBits = 64n;
  const one = 1n << BigInt(STATE_WORDS * 32) + guardBits;
  const arccot = (x: bigint): bigint => {
    let sum = 0n;
    for (let power = one / x, n = 1n; power !== 0n; power /= -x * x, n += 2n) sum += power / n;
    return sum;
  };
  const pi = 16n * arccot(5n) - 4n * arccot(239n) >> guardBits;
  return cycleWords(globalThis.Buffer.from(pi.toString(16).slice(1), "hex"), STATE_WORDS);
}

/** Big-endian words of bytes that are repeated as often as needed. */
function cycleWords(bytes: Uint8Array, count: number): Int32Array {
  const repeated = globalThis.Buffer.alloc(count * 4, bytes);
  return Int32Array.from({ length: count }, (_, i) => repeated.readInt32BE(i * 4));
}

/** Encrypts one block into two words of `output`. */
function encrypt(
  state: Int32Array,
  left: number,
  right: number,
  output: Int32Array,
  at: number,
): void {
  for (let round = 0; round < 16; round++) {
    const x = left ^ state[round]!;
    const sum = state[SUBKEYS + (x >>> 24)]! + state[SUBKEYS + 256 + (x >>> 16 & 255)]!;
    left = right ^
      (sum ^ state[SUBKEYS + 512 + (x >>> 8 & 255)]!) + state[SUBKEYS + 768 + (x & 255)]!;
    right = x;
  }
  const second = left ^ state[16]!;
  output[at] = right ^ state[17]!;
  output[at + 1] = second;
}

function expandKey(state: Int32Array, key: Int32Array, salt: Int32Array): void {
  for (let i = 0; i < SUBKEYS; i++) state[i]! ^= key[i]!;
  encrypt(state, salt[0]!, salt[1]!, state, 0);
  for (let i = 2; i < STATE_WORDS; i += 2) {
    encrypt(state, state[i - 2]! ^ salt[i & 2]!, state[i - 1]! ^ salt[(i & 2) + 1]!, state, i);
  }
}

function* digest(
  password: string,
  saltBytes: Uint8Array,
  cost: number,
): Generator<void, Uint8Array> {
  const state = (initialState ??= piWords()).slice();
  const key = cycleWords(globalThis.Buffer.from(`${password}\0`), SUBKEYS);
  const salt = cycleWords(saltBytes, SUBKEYS);
  expandKey(state, key, salt);
  for (let round = 0; round < 2 ** cost; round++) {
    if (round % ROUNDS_PER_STEP === 0) yield;
    expandKey(state, key, NO_SALT);
    expandKey(state, salt, NO_SALT);
  }
  const text = cycleWords(globalThis.Buffer.from("OrpheanBeholderScryDoubt"), 6);
  for (let i = 0; i < 64; i++) {
    for (let at = 0; at < 6; at += 2) encrypt(state, text[at]!, text[at + 1]!, text, at);
  }
  const bytes = globalThis.Buffer.alloc(24);
  text.forEach((word, i) => bytes.writeInt32BE(word, i * 4));
  return bytes.subarray(0, 23);
}

function translate(text: string, from: string, to: string): string {
  return Array.from(text, (digit) => to[from.indexOf(digit)] ?? "").join("");
}

function encode(bytes: Uint8Array): string {
  return translate(globalThis.Buffer.from(bytes).toString("base64"), BASE64, BCRYPT64);
}

/** A random salt for 2^cost rounds. */
export function bcryptSalt(cost: number): string {
  const { randomBytes } = requireBuiltIn("node:crypto", "make a salt");
  return `$2a$${String(cost).padStart(2, "0")}$${encode(randomBytes(16))}`;
}

/** Hashes the first 72 bytes of a password in steps. Returns nothing unless `salt` is a salt or a hash. */
export function* bcryptSteps(password: string, salt: string): Generator<void, string | undefined> {
  const [, cost, digits] = SALT.exec(salt) ?? [];
  if (digits === undefined) return undefined;
  const bytes = globalThis.Buffer.from(translate(digits, BCRYPT64, BASE64), "base64");
  return salt.slice(0, 7) + encode(bytes) + encode(yield* digest(password, bytes, Number(cost)));
}

/** Like {@linkcode bcryptSteps}, but lets the event loop run between the steps. Empty for a bad salt. */
export async function bcrypt(password: string, salt: string): Promise<string> {
  for (const steps = bcryptSteps(password, salt);; await new Promise<void>(immediate)) {
    const { done, value } = steps.next();
    if (done) return value ?? "";
  }
}
