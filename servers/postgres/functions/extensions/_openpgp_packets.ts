/** The framing and the ciphers of OpenPGP (RFC 4880), as `pgcrypto` uses them. */
import { createCipheriv, createHash } from "node:crypto";
import { SqlError, unsupported } from "../../sql_error.ts";
import { bufferOf, concatBytes } from "../../types/binary.ts";

export const TAG = {
  publicSession: 1,
  symmetricSession: 3,
  secretKey: 5,
  publicKey: 6,
  secretSubkey: 7,
  compressed: 8,
  encrypted: 9,
  literal: 11,
  publicSubkey: 14,
  protected: 18,
} as const;

export const BLOCK_BYTES = 16;
/** The key sizes of AES by algorithm number: section 9.2. */
const KEY_BYTES: Readonly<Record<number, number>> = { 7: 16, 8: 24, 9: 32 };
/** Section 9.4. */
const DIGESTS: Readonly<Record<number, string>> = {
  1: "md5",
  2: "sha1",
  3: "ripemd160",
  8: "sha256",
  9: "sha384",
  10: "sha512",
};
const HASHED_PIECE_BYTES = 65_536;

export function pgpError(message = "Wrong key or corrupt data"): SqlError {
  return new SqlError("39000", message);
}

export function randomBytes(count: number): Uint8Array {
  return crypto.getRandomValues(new Uint8Array(count));
}

export function bigintOf(bytes: Uint8Array): bigint {
  return BigInt(`0x0${bufferOf(bytes).toString("hex")}`);
}

/** Reads a packet's fields. Input that ends early is corrupt. */
export class PacketReader {
  at = 0;
  constructor(readonly bytes: Uint8Array) {}

  get isAtEnd(): boolean {
    return this.at >= this.bytes.length;
  }

  take(count: number = this.bytes.length - this.at): Uint8Array {
    if (count < 0 || this.at + count > this.bytes.length) throw pgpError();
    return this.bytes.subarray(this.at, this.at += count);
  }

  number(size = 1): number {
    return this.take(size).reduce((value, byte) => value * 256 + byte, 0);
  }

  /** A multiprecision integer: section 3.2. */
  integer(): bigint {
    return bigintOf(this.take(Math.ceil(this.number(2) / 8)));
  }
}

/** Splits bytes into packets, of the old or the new format: section 4.2. */
export function* readPackets(bytes: Uint8Array): Generator<[tag: number, body: PacketReader]> {
  for (const reader = new PacketReader(bytes); !reader.isAtEnd;) {
    const head = reader.number();
    if (head < 0x80) throw pgpError();
    if (head < 0xc0) {
      const length = (head & 3) === 3 ? undefined : reader.number(1 << (head & 3));
      yield [head >> 2 & 15, new PacketReader(reader.take(length))];
      continue;
    }
    const parts: Uint8Array[] = [];
    let first = reader.number();
    for (; first >= 224 && first < 255; first = reader.number()) {
      parts.push(reader.take(2 ** (first & 31)));
    }
    const length = first < 192
      ? first
      : first < 224
      ? (first - 192) * 256 + reader.number() + 192
      : reader.number(4);
    yield [head & 63, new PacketReader(concatBytes([...parts, reader.take(length)]))];
  }
}

export function packet(tag: number, ...parts: ArrayLike<number>[]): Uint8Array {
  const body = concatBytes(parts.map((part) => Uint8Array.from(part))), { length } = body;
  const size = length < 192 ? [length] : [255, length >>> 24, length >> 16, length >> 8, length];
  return concatBytes([Uint8Array.of(0xc0 | tag, ...size), body]);
}

export function keyBytesOf(cipher: number): number {
  if (cipher >= 1 && cipher <= 4) throw unsupported("a PGP cipher other than AES");
  if (KEY_BYTES[cipher] === undefined) throw pgpError();
  return KEY_BYTES[cipher];
}

/** Cipher feedback mode. */
export function cfb(
  key: Uint8Array,
  input: Uint8Array,
  isEncrypting: boolean,
  vector: Uint8Array = new Uint8Array(BLOCK_BYTES),
): Uint8Array {
  const cipher = createCipheriv(`aes-${key.length * 8}-ecb`, key, null);
  cipher.setAutoPadding(false);
  const output = Uint8Array.from(input);
  for (let at = 0; at < input.length; at += BLOCK_BYTES) {
    const mask = cipher.update(vector);
    for (let i = 0; i < BLOCK_BYTES && at + i < input.length; i++) output[at + i]! ^= mask[i]!;
    vector = (isEncrypting ? output : input).subarray(at, at + BLOCK_BYTES);
  }
  cipher.final();
  return output;
}

/** The number of bytes that a coded count hashes: section 3.7.1.3. */
export function hashedBytes(coded: number): number {
  return (16 + (coded & 15)) << ((coded >> 4) + 6);
}

/** Reads a string-to-key specifier, and derives a cipher's key from a password: section 3.7. */
export function deriveKey(reader: PacketReader, password: Uint8Array, cipher: number): Uint8Array {
  const [mode, algorithm] = [reader.number(), DIGESTS[reader.number()]];
  if (mode === 2 || mode > 3) throw pgpError("Bad S2K mode");
  if (algorithm === undefined) throw pgpError("Unsupported digest algorithm");
  let piece = concatBytes([reader.take(mode > 0 ? 8 : 0), password]);
  const total = Math.max(piece.length, mode === 3 ? hashedBytes(reader.number()) : 0);
  while (piece.length < Math.min(total, HASHED_PIECE_BYTES)) piece = concatBytes([piece, piece]);
  let key: Uint8Array = new Uint8Array(0);
  for (let zeros = 0; key.length < keyBytesOf(cipher); zeros++) {
    const hash = createHash(algorithm).update(new Uint8Array(zeros));
    for (let left = total; left > 0; left -= piece.length) hash.update(piece.subarray(0, left));
    key = concatBytes([key, hash.digest()]);
  }
  return key.subarray(0, keyBytesOf(cipher));
}

/** The sum of bytes in two bytes, which follows keys. */
export function checksum(bytes: Uint8Array): Uint8Array {
  const sum = bytes.reduce((all, byte) => all + byte, 0);
  return Uint8Array.of(sum >> 8, sum);
}

export function areEqual(a: Uint8Array, b: Uint8Array): boolean {
  return bufferOf(a).equals(b);
}
