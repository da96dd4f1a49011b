/** The checksums of `x-amz-checksum-*`, of one body and of an object that is made of parts. */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { crc32 } from "node:zlib";
import { crc32c } from "../../_internal/bytes/crc32c.ts";
import { notImplemented } from "./s3_error.ts";

/** The algorithms, as S3 writes them in XML. */
export const ALGORITHMS = ["CRC32", "CRC32C", "CRC64NVME", "SHA1", "SHA256"] as const;
export type Algorithm = typeof ALGORITHMS[number];

/** `FULL_OBJECT` covers the bytes of an object, and `COMPOSITE` the checksums of its parts. */
export type ChecksumType = "FULL_OBJECT" | "COMPOSITE";

/** A checksum in Base64. A composite one ends in `-` and the number of parts. */
export interface Checksum {
  readonly algorithm: Algorithm;
  readonly value: string;
}

/** A checksum that is being computed. */
export interface Digest {
  update(bytes: Uint8Array): unknown;
  digest(): Buffer;
}

/** The polynomials of the CRCs, with the lowest power in the highest bit. */
const POLYNOMIALS: Partial<Record<Algorithm, bigint>> = {
  // floor-ignore: node:zlib computes this CRC, and here it is only combined
  CRC32: 0xedb88320n,
  // floor-ignore: the floor computes this CRC, and here it is only combined
  CRC32C: 0x82f63b78n,
  CRC64NVME: 0x9a6c9329ac4bc9b5n,
};

/** The high and the low half of each entry in turn, since `bigint` is too slow for each byte. */
let crc64Table: Int32Array | undefined;

function makeCrc64Table(): Int32Array {
  const table = new Int32Array(512);
  for (let byte = 0; byte < 256; byte++) {
    let crc = BigInt(byte);
    for (let bit = 0; bit < 8; bit++) crc = timesX(crc, POLYNOMIALS.CRC64NVME!);
    table[2 * byte] = Number(crc >> 32n);
    table[2 * byte + 1] = Number(crc & 0xffffffffn);
  }
  return table;
}

/** CRC-64/NVME (NVM Command Set Specification, "64b CRC"). */
class Crc64 implements Digest {
  #high = -1;
  #low = -1;

  update(bytes: Uint8Array): void {
    const table = crc64Table ??= makeCrc64Table();
    let high = this.#high;
    let low = this.#low;
    for (let index = 0; index < bytes.length; index++) {
      const entry = 2 * ((low ^ bytes[index]!) & 255);
      low = (low >>> 8 | high << 24) ^ table[entry + 1]!;
      high = high >>> 8 ^ table[entry]!;
    }
    this.#high = high;
    this.#low = low;
  }

  digest(): Buffer {
    const bytes = Buffer.alloc(8);
    bytes.writeInt32BE(~this.#high, 0);
    bytes.writeInt32BE(~this.#low, 4);
    return bytes;
  }
}

function digestOfCrc32(next: (bytes: Uint8Array, crc: number) => number): Digest {
  let crc = 0;
  return {
    // zlib starts anew when it is given no buffer.
    update: (bytes) => crc = bytes.length === 0 ? crc : next(bytes, crc),
    digest() {
      const bytes = Buffer.alloc(4);
      bytes.writeUInt32BE(crc);
      return bytes;
    },
  };
}

/** Starts a checksum. */
export function createDigest(algorithm: Algorithm): Digest {
  switch (algorithm) {
    case "CRC32":
      return digestOfCrc32(crc32);
    case "CRC32C":
      return digestOfCrc32((bytes, crc) => crc32c(bytes, 0, bytes.length, crc));
    case "CRC64NVME":
      return new Crc64();
    default:
      return createHash(algorithm.toLowerCase());
  }
}

/** Reads the name of an algorithm, in any case. */
export function readAlgorithm(name: string): Algorithm {
  const algorithm = ALGORITHMS.find((known) => known === name.toUpperCase());
  if (algorithm === undefined) throw notImplemented(`the checksum algorithm ${name}`);
  return algorithm;
}

/** Returns the name of the header field that holds a checksum. */
export function headerOf(algorithm: Algorithm): string {
  return `x-amz-checksum-${algorithm.toLowerCase()}`;
}

/** Returns a checksum as the field of an XML element. */
export function checksumField(checksum: Checksum | undefined): Record<string, string> {
  return checksum === undefined ? {} : { [`Checksum${checksum.algorithm}`]: checksum.value };
}

/** Tells how the checksum of an object came about. */
export function typeOf({ value }: Checksum): ChecksumType {
  return value.includes("-") ? "COMPOSITE" : "FULL_OBJECT";
}

/** Returns the types that a multipart upload may have with an algorithm, the default first. */
export function typesOf(algorithm: Algorithm): ChecksumType[] {
  if (algorithm === "CRC64NVME") return ["FULL_OBJECT"];
  return algorithm in POLYNOMIALS ? ["COMPOSITE", "FULL_OBJECT"] : ["COMPOSITE"];
}

function timesX(value: bigint, polynomial: bigint): bigint {
  return value & 1n ? value >> 1n ^ polynomial : value >> 1n;
}

/**
 * Computes the CRC of parts in a row from their own CRCs. Appending n bytes multiplies the CRC of
 * what came before by x^8n, modulo the polynomial.
 */
function combineCrcs(polynomial: bigint, parts: readonly PartChecksum[]): Buffer {
  const bits = polynomial.toString(2).length;
  const unit = 1n << BigInt(bits - 1);

  const multiply = (left: bigint, right: bigint): bigint => {
    let product = 0n;
    for (let bit = unit; bit > 0n; bit >>= 1n) {
      if (left & bit) product ^= right;
      right = timesX(right, polynomial);
    }
    return product;
  };
  const factorFor = (sizeBytes: number): bigint => {
    let factor = unit;
    let square = unit >> 8n;
    for (let rest = sizeBytes; rest > 0; rest = Math.floor(rest / 2)) {
      if (rest % 2 === 1) factor = multiply(factor, square);
      square = multiply(square, square);
    }
    return factor;
  };

  // Nearly all parts of an upload have the same size.
  const sizes = new Set(parts.map(({ sizeBytes }) => sizeBytes));
  const factors = new Map([...sizes].map((sizeBytes) => [sizeBytes, factorFor(sizeBytes)]));
  let crc = 0n;
  for (const { sizeBytes, checksum } of parts) {
    const partCrc = BigInt(`0x${Buffer.from(checksum!.value, "base64").toString("hex")}`);
    crc = multiply(crc, factors.get(sizeBytes)!) ^ partCrc;
  }
  return Buffer.from(crc.toString(16).padStart(bits / 4, "0"), "hex");
}

interface PartChecksum {
  readonly sizeBytes: number;
  readonly checksum?: Checksum | undefined;
}

/** Returns the checksum of an object whose parts all have one of this algorithm. */
export function combineChecksums(
  algorithm: Algorithm,
  type: ChecksumType,
  parts: readonly PartChecksum[],
): Checksum {
  if (type === "FULL_OBJECT") {
    return { algorithm, value: combineCrcs(POLYNOMIALS[algorithm]!, parts).toString("base64") };
  }

  const digest = createDigest(algorithm);
  for (const { checksum } of parts) digest.update(Buffer.from(checksum!.value, "base64"));
  return { algorithm, value: `${digest.digest().toString("base64")}-${parts.length}` };
}
