/**
 * The saved state of one aggregator's pipeline.
 *
 * The file is the line `groundwork log agent 1`, then records: a 32-bit length and a CRC-32C (both
 * little-endian), a {@linkcode Change} as one line of JSON, and the bodies that its `outbox` names.
 * A batch and the offsets behind it are one record, so the offsets never get ahead of what is either
 * acknowledged or ready to be sent again. The file is rewritten as one record when it has grown.
 */
import { Buffer } from "node:buffer";
import * as fs from "node:fs";
import { join } from "@std/path";
import { commandLine } from "../../../_internal/cli/command_name.ts";
import { crc32c } from "../../../_internal/bytes/crc32c.ts";
import { RealFileSystem, type StorageFile } from "../../../_internal/disk/file_system.ts";
import type { Inventory } from "../../../_internal/disk/inventory.ts";
import { replaceContents } from "../../../_internal/disk/replace_contents.ts";
import { LogsError } from "../errors.ts";
import type { Position } from "./_followed_file.ts";
import type { SpoolCursor } from "./_spool.ts";

/** A request's body, which is sent under the same ID until it is acknowledged. */
export interface Batch {
  readonly id: string;
  readonly lines: number;
  readonly body: Uint8Array;
}

/** A step of the state. Parts that are left out stay as they are. */
export interface Change<Item = Batch> {
  readonly positions?: readonly Position[];
  readonly forgotten?: readonly number[];
  readonly patterns?: readonly string[];
  readonly spool?: SpoolCursor;
  /** Replaces the batches that wait for their acknowledgement. */
  readonly outbox?: readonly Item[];
}

type StoredBatch = [id: string, lines: number, sizeBytes: number];

const NAME = "state", MAGIC = "groundwork log agent ", HEADER = `${MAGIC}1\n`;
const MIN_REWRITE_BYTES = 8 * 2 ** 20;

/** Returns the end of the message about a lost file. */
export function repairAdvice(): string {
  const command = commandLine("loki agent --repair");
  return `to go on without it, which may repeat lines and lose unsent ones, start once with "${command}" (the option "repair")`;
}

function encode(change: Change): Buffer {
  const outbox = change.outbox?.map(({ id, lines, body }): StoredBatch => [id, lines, body.length]);
  const text = Buffer.from(`........${JSON.stringify({ ...change, outbox })}\n`);
  const record = Buffer.concat([text, ...change.outbox?.map(({ body }) => body) ?? []]);
  record.writeUInt32LE(record.length - 8, 0);
  record.writeUInt32LE(crc32c(record, 8) >>> 0, 4);
  return record;
}

function decode(payload: Buffer): Change {
  let at = payload.indexOf(10) + 1;
  const { outbox, ...rest }: Change<StoredBatch> = JSON.parse(payload.toString("utf8", 0, at));
  if (outbox === undefined) return rest;
  const copy = (sizeBytes: number) => Buffer.from(payload.subarray(at, at += sizeBytes));
  return { ...rest, outbox: outbox.map(([id, lines, size]) => ({ id, lines, body: copy(size) })) };
}

export class Journal {
  readonly positions = new Map<number, Position>();
  patterns: readonly string[] = [];
  spool: SpoolCursor = [0, 0];
  outbox: readonly Batch[] = [];
  /** Whether a record that was written in full has been damaged since. */
  readonly isDamaged: boolean = false;
  /** The bytes after the last whole record, which the next `save()` drops. */
  readonly tornBytes: number;
  /** The bytes before those. */
  readonly wholeBytes: number;
  readonly path: string;
  /** Records the file's size. Set once the folder has been checked. */
  inventory: Inventory | undefined;
  #sizeBytes = 0;
  /** Unset after a failed write, which may have left half a record. */
  #file: StorageFile | undefined;
  #roomBytes = 0;

  /** @throws {LogsError} `corrupt` or `unsupported` if the file is not a journal of this version. */
  constructor(folder: string, repair = false) {
    const path = this.path = join(folder, NAME);
    for (const name of fs.readdirSync(folder)) {
      if (name === `${NAME}.tmp` || name.startsWith(`${NAME}.temp-`)) fs.rmSync(join(folder, name));
    }
    const bytes = fs.existsSync(path) ? fs.readFileSync(path) : Buffer.from(HEADER);
    const header = bytes.toString("latin1", 0, HEADER.length);
    const isNewer = header.startsWith(MAGIC) && !HEADER.startsWith(header);
    if (header !== HEADER && (isNewer || !repair)) {
      const [code, reason] = isNewer
        ? ["unsupported", "a newer version wrote it"] as const
        : ["corrupt", `it is damaged; ${repairAdvice()}`] as const;
      throw new LogsError(code, `Cannot read ${path}: ${reason}`);
    }
    let at = header === HEADER ? HEADER.length : 0;
    while (at > 0 && at + 8 < bytes.length) {
      const length = bytes.readUInt32LE(at), end = at + 8 + length;
      if (length === 0 || end > bytes.length) break;
      this.isDamaged = crc32c(bytes, at + 8, length) >>> 0 !== bytes.readUInt32LE(at + 4);
      if (this.isDamaged) break;
      this.#apply(decode(bytes.subarray(at + 8, at = end)));
    }
    this.wholeBytes = at;
    this.tornBytes = bytes.length - at;
  }

  /** Applies a change, also if it then fails to be written. A batch is on disk when it resolves. */
  async save(change: Change): Promise<void> {
    this.#apply(change);
    if (this.#file === undefined || this.#roomBytes < 0) return this.#rewrite();
    try {
      const record = encode(change);
      this.#file.append(record);
      this.#roomBytes -= record.length;
      this.#sizeBytes += record.length;
      this.inventory?.written(NAME, this.#sizeBytes);
      // Without the other records, the next run repeats a batch or a listing, which does no harm.
      if (!change.outbox?.length) return;
      await this.#file.syncLater();
      this.inventory?.synced(NAME, this.#sizeBytes);
    } catch {
      this.#rewrite();
    }
  }

  close(): void {
    this.#file?.close();
    this.#file = undefined;
  }

  /** Replaces the file by one that holds only the present state. */
  #rewrite(): void {
    this.close();
    const { patterns, spool, outbox } = this;
    const record = encode({ positions: [...this.positions.values()], patterns, spool, outbox });
    const bytes = Buffer.concat([Buffer.from(HEADER), record]),
      failure = this.inventory?.vanished(true);
    if (failure !== undefined) throw new Error(failure);
    this.inventory?.shrink(NAME, bytes.length);
    replaceContents(this.path, bytes);
    this.#sizeBytes = bytes.length;
    this.inventory?.synced(NAME, bytes.length);
    this.#file = new RealFileSystem().openToAppend(this.path);
    this.#roomBytes = Math.max(MIN_REWRITE_BYTES, 2 * record.length);
  }

  #apply(change: Change): void {
    for (const position of change.positions ?? []) this.positions.set(position.id, position);
    for (const id of change.forgotten ?? []) this.positions.delete(id);
    this.patterns = change.patterns ?? this.patterns;
    this.spool = change.spool ?? this.spool;
    this.outbox = change.outbox ?? this.outbox;
  }
}
