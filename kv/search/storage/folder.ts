/**
 * The files of an index.
 *
 *     manifest     one line of JSON ({@linkcode Manifest}), then a line with its CRC-32C in decimal
 *     NNNNNN.seg   a segment
 *     NNNNNN.log   the writes since the manifest
 *     lock
 *
 * A new manifest takes effect by a rename. Segments and logs that it does not name are leftovers.
 */
import { decodeBase64, encodeBase64 } from "@std/encoding";
import { crc32c } from "../../../_internal/bytes/crc32c.ts";
import type { FileSystem, StorageFile, StorageLock } from "../../../_internal/disk/file_system.ts";
import { snappyBound, snappyCompress, snappyDecompress } from "../../snappy.ts";
import { parseExact, stringifyExact } from "../_exact_json.ts";
import { SearchError } from "../errors.ts";
import type { Bits } from "./bits.ts";

/** Format 2 adds the remainders of `long` fields, which a merge by an older version would drop. */
export const FORMAT = 2;
const MANIFEST = "manifest";
const OWN_FILE = /^\d{6,}\.(?:seg|log)$/;
const encoder = new TextEncoder();

export interface SegmentEntry {
  name: string;
  /** The number of live documents. */
  documents: number;
  /** Base64 of Snappy of a little-endian bit for each document. */
  deleted?: string;
}

export interface Manifest {
  format: number;
  nextFile: number;
  nextSequence: number;
  log: string;
  schema: unknown;
  segments: SegmentEntry[];
}

export function encodeBits(bits: Bits): string {
  const packed = new Uint8Array(snappyBound(bits.byteLength));
  const size = snappyCompress(new Uint8Array(bits.buffer), 0, bits.byteLength, packed);
  return encodeBase64(packed.subarray(0, size));
}

export function decodeBits(text: string): Bits {
  const packed = decodeBase64(text);
  return new Int32Array(snappyDecompress(packed, 0, packed.length)!.buffer);
}

function checksum(line: string): string {
  return String(crc32c(encoder.encode(line)) >>> 0);
}

function namesIn(path: string, files: FileSystem): string[] {
  try {
    return files.list(path);
  } catch (cause) {
    if ((cause as { code?: string }).code !== "ENOTDIR") throw cause;
    throw new SearchError("invalid_argument", `Cannot open ${path}: it is not a folder`, { cause });
  }
}

export class Folder {
  readonly path: string;
  readonly #files: FileSystem;
  readonly #lock: StorageLock;

  constructor(path: string, files: FileSystem) {
    this.path = path;
    this.#files = files;
    const names = namesIn(path, files);
    const foreign = names.find((name) => !/^(lock|manifest|\.|lost\+found$|\d+\.log$)/.test(name));
    if (foreign !== undefined && !names.includes(MANIFEST)) {
      throw OWN_FILE.test(foreign)
        ? new SearchError("corrupt", `Cannot open ${path}: it has segments, but no manifest`)
        : new SearchError(
          "invalid_argument",
          `Cannot open ${path}: it holds "${foreign}", and is not a search index`,
        );
    }
    files.makeDirectory(path);
    const lock = files.lock(`${path}/lock`);
    if (typeof lock === "number") {
      const holder = lock > 0 ? `process ${lock}` : "another process";
      throw new SearchError("locked", `Cannot open ${path}: it is in use by ${holder}`);
    }
    this.#lock = lock;
  }

  has(name: string): boolean {
    return this.#files.list(this.path).includes(name);
  }

  open(name: string): StorageFile {
    return this.#files.open(`${this.path}/${name}`);
  }

  openToAppend(name: string): StorageFile {
    return this.#files.openToAppend(`${this.path}/${name}`);
  }

  create(name: string): StorageFile {
    return this.#files.create(`${this.path}/${name}`);
  }

  /** Writes a whole file, durably. */
  write(name: string, bytes: Uint8Array): void {
    const file = this.create(name);
    try {
      file.append(bytes);
      file.sync();
    } catch (error) {
      file.close();
      this.remove(name);
      throw error;
    }
    file.close();
  }

  /** Removes a file if it can. One that stays is a leftover for the next manifest. */
  remove(name: string): void {
    try {
      this.#files.remove(`${this.path}/${name}`);
    } catch {
      // See above.
    }
  }

  readManifest(): Manifest | undefined {
    if (!this.has(MANIFEST)) return undefined;
    const file = this.open(MANIFEST);
    const bytes = new Uint8Array(file.size());
    try {
      file.read(bytes, 0);
    } finally {
      file.close();
    }
    const [line = "", sum] = new TextDecoder().decode(bytes).split("\n");
    if (sum !== checksum(line)) {
      throw new SearchError("corrupt", `Cannot open ${this.path}: its manifest fails its checksum`);
    }
    const manifest = parseExact<Manifest>(line);
    if (manifest.format >= 1 && manifest.format <= FORMAT) return manifest;
    throw new SearchError(
      "unsupported",
      `Cannot open ${this.path}: it has format ${manifest.format}, and this version reads up to ${FORMAT}`,
    );
  }

  /** Puts a manifest in force, and removes the files that neither it nor `spared` names. */
  commit(manifest: Manifest, spared: Iterable<string>): void {
    const line = stringifyExact(manifest);
    this.write(`${MANIFEST}.new`, encoder.encode(`${line}\n${checksum(line)}\n`));
    this.#files.syncDirectory(this.path);
    this.#files.rename(`${this.path}/${MANIFEST}.new`, `${this.path}/${MANIFEST}`);
    this.#files.syncDirectory(this.path);
    this.sweep(manifest, spared);
  }

  sweep(manifest: Manifest, spared: Iterable<string> = []): void {
    const kept = new Set([manifest.log, ...manifest.segments.map(({ name }) => name), ...spared]);
    for (const name of this.#files.list(this.path)) {
      if (OWN_FILE.test(name) && !kept.has(name)) this.remove(name);
    }
  }

  close(): void {
    this.#lock.release();
  }
}
