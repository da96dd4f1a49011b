/** OpenPGP's RSA and Elgamal keys, and the session keys that they protect: RFC 4880, 5.1 and 5.5. */
import { bytesOf, concatBytes } from "../../types/binary.ts";
import { digest } from "../bytea.ts";
import {
  areEqual,
  bigintOf,
  BLOCK_BYTES,
  cfb,
  checksum,
  deriveKey,
  packet,
  PacketReader,
  pgpError,
  randomBytes,
  readPackets,
  TAG,
} from "./_openpgp_packets.ts";

const ELGAMAL = 16;
/** How many integers the public part has, for the algorithms that encrypt. */
const PUBLIC_INTEGERS: Readonly<Record<number, number>> = { 1: 2, 2: 2, [ELGAMAL]: 3 };
const MAX_MODULUS = 1n << 16_384n;

export interface Key {
  readonly id: Uint8Array;
  readonly algorithm: number;
  /** `n` and `e`, or `p`, `g` and `y`. */
  readonly integers: bigint[];
  /** The rest of the packet, if it is a secret key. */
  readonly secret: PacketReader | undefined;
}

/** Finds the one subkey that can encrypt. As in PostgreSQL, the main key is only for signing. */
export function encryptionKey(bytes: Uint8Array): Key | undefined {
  let found: Key | undefined;
  for (const [tag, body] of readPackets(bytes)) {
    if (tag !== TAG.publicSubkey && tag !== TAG.secretSubkey) continue;
    if (body.number() !== 4) throw pgpError("Only V4 key packets are supported");
    body.take(4);
    const algorithm = body.number(), length = PUBLIC_INTEGERS[algorithm];
    if (length === undefined) continue;
    if (found) throw pgpError("Several subkeys not supported");
    const integers = Array.from({ length }, () => body.integer());
    if (integers.some((integer) => integer < 2n || integer > MAX_MODULUS)) throw pgpError();
    const hashed = concatBytes([
      Uint8Array.of(0x99, body.at >> 8, body.at),
      body.bytes.subarray(0, body.at),
    ]);
    const secret = tag === TAG.secretSubkey ? body : undefined;
    found = { id: digest("sha1", hashed).subarray(-8), algorithm, integers, secret };
  }
  return found;
}

function power(base: bigint, exponent: bigint, modulus: bigint): bigint {
  let result = 1n;
  for (const bit of exponent.toString(2)) {
    result = result * result % modulus;
    if (bit === "1") result = result * base % modulus;
  }
  return result;
}

function magnitudeOf(value: bigint): Uint8Array {
  const hex = value.toString(16);
  return bytesOf(hex.length % 2 ? `0${hex}` : hex, "hex");
}

function encodeInteger(value: bigint): Uint8Array {
  const bits = value.toString(2).length;
  return concatBytes([Uint8Array.of(bits >> 8, bits), magnitudeOf(value)]);
}

/** Makes the packet that holds a cipher's number and its key for the owner of a public key. */
export function sealSession(keyBytes: Uint8Array, session: Uint8Array): Uint8Array {
  const key = encryptionKey(keyBytes);
  if (!key) throw pgpError("No encryption key found");
  if (key.secret) throw pgpError("Refusing to encrypt with secret key");
  const [modulus, second, third] = key.integers as [bigint, bigint, bigint];
  const size = magnitudeOf(modulus).length;
  if (size < session.length + 13) throw pgpError("Public key is too short to hold the session key");
  const padding = randomBytes(size - session.length - 5).map((byte) => byte || 1);
  const parts = [
    Uint8Array.of(2),
    padding,
    Uint8Array.of(0),
    session,
    checksum(session.subarray(1)),
  ];
  const message = bigintOf(concatBytes(parts)), ephemeral = bigintOf(randomBytes(size - 1));
  const integers = key.algorithm === ELGAMAL
    ? [power(second, ephemeral, modulus), message * power(third, ephemeral, modulus) % modulus]
    : [power(message, second, modulus)];
  return packet(TAG.publicSession, [3], key.id, [key.algorithm], ...integers.map(encodeInteger));
}

/** Reads `d` or `x`: section 5.5.3. */
function secretExponent(reader: PacketReader, password: Uint8Array | undefined): bigint {
  const usage = reader.number();
  let plain: Uint8Array;
  if (usage === 0) plain = reader.take();
  else if (usage < 254) throw pgpError();
  else if (password === undefined) throw pgpError("Need password for secret key");
  else {
    const key = deriveKey(reader, password, reader.number()), vector = reader.take(BLOCK_BYTES);
    plain = cfb(key, reader.take(), false, vector);
  }
  const integers = plain.subarray(0, usage === 254 ? -20 : -2);
  const expected = usage === 254 ? digest("sha1", integers) : checksum(integers);
  if (!areEqual(plain.subarray(integers.length), expected)) throw pgpError();
  return new PacketReader(integers).integer();
}

/** Reads a cipher's number and its key from a packet of {@linkcode sealSession}. */
export function openSession(
  body: PacketReader,
  keyBytes: Uint8Array,
  password?: Uint8Array,
): Uint8Array {
  const key = encryptionKey(keyBytes);
  if (!key) throw pgpError("No encryption key found");
  if (!key.secret) throw pgpError("Cannot decrypt with public key");
  const exponent = secretExponent(key.secret, password), modulus = key.integers[0]!;
  if (body.number() !== 3) throw pgpError();
  const id = body.take(8);
  if ((id.some(Boolean) && !areEqual(id, key.id)) || body.number() !== key.algorithm) {
    throw pgpError("Wrong key");
  }
  const padded = magnitudeOf(
    key.algorithm === ELGAMAL
      ? power(body.integer(), modulus - 1n - exponent, modulus) * body.integer() % modulus
      : power(body.integer(), exponent, modulus),
  );
  const session = padded.subarray(padded.indexOf(0) + 1, -2);
  if (padded[0] === 2 && areEqual(padded.subarray(-2), checksum(session.subarray(1)))) {
    return session;
  }
  throw pgpError("Wrong key");
}
