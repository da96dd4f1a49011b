/**
 * The files of an index.
 *
 *     manifest       one line of JSON ({@linkcode Manifest}), then a line with its CRC-32C in decimal
 *     manifest.copy  the same bytes, for a repair; absent if they could not be written
 *     NNNNNN.seg     a segment
 *     NNNNNN.log     the writes since the manifest
 *     INVENTORY      how much of the log was acknowledged; see `_internal/disk/inventory.ts`
 *     lost/          the damaged files that a repair has replaced
 *     lock
 *
 * A new manifest takes effect by a rename. Segments and logs that it does not name are leftovers.
 */
import { equals } from "@std/bytes";
import { decodeBase64, encodeBase64 } from "@std/encoding";
import { crc32c } from "../../../_internal/bytes/crc32c.ts";
import type { FileSystem, StorageFile, StorageLock } from "../../../_internal/disk/file_system.ts";
import { Inventory, type Loss } from "../../../_internal/disk/inventory.ts";
import { readContents } from "../../common/disk/read_contents.ts";
import { replaceContents } from "../../../_internal/disk/replace_contents.ts";
import { type Log, logEntry } from "../../../_internal/log.ts";
import { snappyBound, snappyCompress, snappyDecompress } from "../../../kv/snappy.ts";
import { guardFiles } from "../../common/disk/guard_files.ts";
import { copyToLost } from "../../../_internal/disk/lost_folder.ts";
import { parseExact, stringifyExact } from "../_exact_json.ts";
import { SearchError } from "../errors.ts";
import { repairAdvice } from "./advice.ts";
import type { Bits } from "./bits.ts";

/** Format 2 adds the remainders of `long` fields, which a merge in format 1 would drop. */
export const FORMAT = 2;
/** Format 3 adds vectors. Only an index with such a field has it. */
export const VECTOR_FORMAT = 3;
const MANIFEST = "manifest";
const COPY = "manifest.copy";
/** The files that an index without a manifest may have, since a crash interrupted its creation. */
const EARLY_FILE = /^(?:lock|manifest|INVENTORY|\.|lost\+found$|\d+\.log$)/;
const OWN_FILE = /^\d{6,}\.(?:seg|log)$/;
/** How far a leftover's number may be ahead of the manifest. `20270105.log` is somebody else's. */
const MAX_LEAD = 10_000;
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

/** Tells whether a folder's names are those of an index, also of one that has lost its manifest. */
export function isIndexFolder(names: readonly string[]): boolean {
  return names.some((name) => name === MANIFEST || name === COPY) ||
    names.includes("lock") && names.some((name) => /^\d{6,}\.seg$/.test(name));
}

function parseManifest(bytes: Uint8Array | undefined): Manifest | undefined {
  const [line = "", sum] = new TextDecoder().decode(bytes).split("\n");
  return sum === checksum(line) ? parseExact<Manifest>(line) : undefined;
}

export class Folder {
  readonly path: string;
  readonly #files: FileSystem;
  readonly #lock: StorageLock;
  readonly #log: Log | undefined;
  #hasVanished = false;

  constructor(path: string, files: FileSystem, log: Log | undefined) {
    this.path = path;
    this.#files = files;
    this.#log = log;
    const names = namesIn(path, files);
    const foreign = names.find((name) => !EARLY_FILE.test(name) && !OWN_FILE.test(name));
    if (foreign !== undefined && !isIndexFolder(names)) {
      throw new SearchError(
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

  /** Whether {@linkcode Folder.problem} has found the folder gone. The path may then be another's. */
  get hasVanished(): boolean {
    return this.#hasVanished;
  }

  /** Looks whether the folder is still there, and returns a sentence if it is not. */
  problem(): string | undefined {
    if (!this.#hasVanished && this.#lock.isLost?.()) {
      this.#hasVanished = true;
      this.#log?.(logEntry("error", "data was deleted while in use", { path: this.path }));
    }
    return this.#hasVanished ? `${this.path} was deleted or replaced while in use` : undefined;
  }

  requirePresent(): void {
    const problem = this.problem();
    if (problem) throw new SearchError("unavailable", `Cannot write to the index: ${problem}`);
  }

  /**
   * Checks that a log has all acknowledged bytes, and goes on recording.
   *
   * @param tolerate Receives the loss, which is then accepted.
   */
  openInventory(logName: string | undefined, tolerate?: (loss: Loss) => void): Inventory {
    const isNeeded = (name: string): boolean => name === logName;
    const place = { folder: this.path, fileSystem: this.#files, isNeeded };
    const [loss] = tolerate ? Inventory.losses(place) : [];
    if (loss !== undefined) {
      tolerate!(loss);
      Inventory.discard(this.path, this.#files);
    }
    const advice = repairAdvice(this.path, "to go on without the lost writes");
    const refuse = ({ path, reason }: Loss): Error =>
      new SearchError("corrupt", `Cannot open ${path}: ${reason}. ${advice}`);
    return Inventory.open({ ...place, lock: this.#lock, refuse, log: this.#log });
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
    this.requirePresent();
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

  /** Keeps a copy of a damaged file, which the next manifest would make a leftover. */
  keepCopy(name: string): void {
    if (this.has(name)) copyToLost(this.#files, this.path, `${this.path}/${name}`);
  }

  /** Removes a file if it can. One that stays is a leftover for the next manifest. */
  remove(name: string): void {
    try {
      this.requirePresent();
      this.#files.remove(`${this.path}/${name}`);
    } catch {
      // See above.
    }
  }

  #read(name: string): Uint8Array | undefined {
    return this.has(name) ? readContents(this.#files, `${this.path}/${name}`) : undefined;
  }

  #hasData(): boolean {
    return this.#files.list(this.path).some((name) =>
      name === COPY ||
      OWN_FILE.test(name) && (name.endsWith(".seg") || this.#read(name)!.length > 0)
    );
  }

  /**
   * Returns nothing for a new index.
   *
   * @param repaired Allows it to replace a damaged manifest by the copy, and is told of that.
   */
  readManifest(repaired?: () => void): Manifest | undefined {
    const bytes = this.#read(MANIFEST);
    if (bytes === undefined && !this.#hasData()) return undefined;
    const manifest = parseManifest(bytes) ?? this.#restoreManifest(bytes !== undefined, repaired);
    if (manifest.format >= 1 && manifest.format <= VECTOR_FORMAT) return manifest;
    throw new SearchError(
      "unsupported",
      `Cannot open ${this.path}: it has format ${manifest.format}, and this version reads up to ${VECTOR_FORMAT}`,
    );
  }

  #restoreManifest(exists: boolean, repaired: (() => void) | undefined): Manifest {
    const bytes = this.#read(COPY);
    const copy = parseManifest(bytes);
    // A power cut may have left the copy of an earlier manifest.
    const hasNewerWrites = copy !== undefined &&
      this.#files.list(this.path).some((name) =>
        name.endsWith(".log") && parseInt(name) >= copy.nextFile && this.#read(name)!.length > 0
      );
    const isUsable = copy !== undefined && this.has(copy.log) && !hasNewerWrites;
    if (isUsable && repaired) {
      this.#replaceManifest(bytes!);
      repaired();
      return copy;
    }
    const fault = exists ? "its manifest fails its checksum" : "its manifest is missing";
    const advice = isUsable
      ? repairAdvice(this.path, "to restore it from its copy")
      : "It has no copy: restore the folder from a backup, or delete it and index the documents anew";
    throw new SearchError("corrupt", `Cannot open ${this.path}: ${fault}. ${advice}`);
  }

  #replaceManifest(bytes: Uint8Array): void {
    const path = `${this.path}/${MANIFEST}`;
    const files = guardFiles(this.#files, () => this.requirePresent());
    // The files that it names must be durable first.
    files.syncDirectory(this.path);
    replaceContents(path, bytes, files, { temporary: `${path}.new` });
  }

  /** Makes the manifest's copy current. It is not synced, since only a second fault needs it. */
  copyManifest(): void {
    try {
      const bytes = this.#read(MANIFEST)!;
      if (equals(bytes, this.#read(COPY) ?? new Uint8Array(0))) return;
      const file = this.create(COPY);
      try {
        file.append(bytes);
      } finally {
        file.close();
      }
    } catch {
      this.remove(COPY);
    }
  }

  /** Puts a manifest in force, and removes the files that neither it nor `spared` names. */
  commit(manifest: Manifest, spared: Iterable<string>): void {
    const line = stringifyExact(manifest);
    this.#replaceManifest(encoder.encode(`${line}\n${checksum(line)}\n`));
    this.copyManifest();
    this.sweep(manifest, spared);
  }

  syncNames(): void {
    this.#files.syncDirectory(this.path);
  }

  sweep(manifest: Manifest, spared: Iterable<string> = []): void {
    const kept = new Set([manifest.log, ...manifest.segments.map(({ name }) => name), ...spared]);
    for (const name of this.#files.list(this.path)) {
      const isOwn = OWN_FILE.test(name) && parseInt(name) < manifest.nextFile + MAX_LEAD;
      if (isOwn && !kept.has(name)) this.remove(name);
    }
  }

  close(): void {
    this.#lock.release();
  }
}
