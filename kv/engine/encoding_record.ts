/**
 * The encodings with which namespaces were written, so that no program reads them with others.
 *
 * The file `ENCODINGS` is a list of JSON arrays, each after a line feed:
 *
 *     [1, "users!posts", "valueEncoding", "json"]     version, namespace, option, encoding
 *
 * A later line replaces an earlier one. A torn line or one of another version is skipped, and a
 * namespace without a line takes any encoding. The record is not among the keys, where it would show
 * in scans, changes and exports, and for LevelDB.
 */
import type { FileSystem } from "../../_internal/disk/file_system.ts";
import { type EncodingUse, otherEncodingError, refuseMixed } from "./encoding_use.ts";

/** The name of the file in a database's folder. */
export const ENCODINGS_FILE = "ENCODINGS";
const VERSION = 1;

/** The parts of a database that the record needs. */
export interface RecordHost {
  readonly fs: FileSystem;
  readonly path: string;
  isWritable(): boolean;
  hasEntries(namespace: string): boolean;
}

/** The record of one database. It is read on first use. */
export class EncodingRecord {
  /** Counts the changes, after each of which a namespace has to check its encodings again. */
  revision = 0;
  readonly #host: RecordHost;
  #loaded: Record<EncodingUse["option"], Map<string, string>> | undefined;

  constructor(host: RecordHost) {
    this.#host = host;
  }

  get #encodings(): Record<EncodingUse["option"], Map<string, string>> {
    if (this.#loaded !== undefined) return this.#loaded;

    const loaded = { keyEncoding: new Map(), valueEncoding: new Map() };
    const text = new TextDecoder().decode(readRecord(this.#host.fs, this.#host.path));
    for (const { namespace, option, encoding } of text.split("\n").flatMap(parseLine)) {
      loaded[option].set(namespace, encoding);
    }
    return this.#loaded = loaded;
  }

  /**
   * Tells whether an encoding is the recorded one, or none is. Otherwise the namespace is empty.
   *
   * @throws {DatabaseOptionsError} If the namespace has entries in another encoding.
   */
  check(use: EncodingUse): boolean {
    const recorded = this.#encodings[use.option].get(use.namespace);
    if (recorded === undefined || recorded === use.encoding) return true;
    if (this.#host.hasEntries(use.namespace)) throw otherEncodingError(use, recorded);
    return false;
  }

  /** Checks and records the encodings of a batch or a transaction, right before it is written. */
  noteAll(groups: ReadonlySet<readonly EncodingUse[]>): void {
    const { revision } = this;
    for (const uses of groups) for (const use of uses) this.note(use);
    // In an empty namespace, each encoding has replaced the one before it.
    if (this.revision !== revision) refuseMixed([...groups].flat());
  }

  /** Checks and records an encoding, before a write with it. */
  note(use: EncodingUse): void {
    const { namespace, option, encoding } = use;
    const recorded = this.#encodings[option].get(namespace);
    if (recorded === encoding || !this.#host.isWritable()) return;
    this.check(use);

    try {
      // An outdated line that outlasted a power cut would refuse the right encoding.
      this.#append(use, { sync: recorded !== undefined });
    } catch (error) {
      // A first line only adds a check. A full disk is for the write itself to report.
      if (recorded !== undefined) throw error;
    }
    this.#encodings[option].set(namespace, encoding);
    this.revision++;
  }

  #append({ namespace, option, encoding }: EncodingUse, { sync }: { sync: boolean }): void {
    const { fs, path } = this.#host;
    const name = `${path}/${ENCODINGS_FILE}`;
    const file = fs.list(path).includes(ENCODINGS_FILE) ? fs.openToAppend(name) : fs.create(name);
    try {
      const line = JSON.stringify([VERSION, namespace, option, encoding]);
      file.append(new TextEncoder().encode(`\n${line}`));
      if (sync) file.sync();
    } finally {
      file.close();
    }
  }
}

/** Copies the record of a database, if it has one, to a checkpoint. */
export function copyRecord(fs: FileSystem, from: string, to: string): void {
  const bytes = readRecord(fs, from);
  if (bytes.length === 0) return;

  const file = fs.create(`${to}/${ENCODINGS_FILE}`);
  try {
    file.append(bytes);
    file.sync();
  } finally {
    file.close();
  }
}

function readRecord(fs: FileSystem, folder: string): Uint8Array {
  if (!fs.list(folder).includes(ENCODINGS_FILE)) return new Uint8Array();

  const file = fs.open(`${folder}/${ENCODINGS_FILE}`);
  try {
    const bytes = new Uint8Array(file.size());
    return bytes.subarray(0, file.read(bytes, 0));
  } finally {
    file.close();
  }
}

function parseLine(line: string): EncodingUse | [] {
  try {
    const [version, namespace, option, encoding] = JSON.parse(line);
    const isKnown = version === VERSION && (option === "keyEncoding" || option === "valueEncoding");
    return isKnown ? { namespace, option, encoding } : [];
  } catch {
    return [];
  }
}
