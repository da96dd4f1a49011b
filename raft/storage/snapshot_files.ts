/**
 * Snapshots, in etcd's format: a file `TERM-INDEX.snap`, both as 16 hexadecimal digits, holds a
 * `snappb.Snapshot { crc = 1, data = 2 }`; the data is a `raftpb.Snapshot`, the CRC-32C is over it.
 */
import { concat } from "@std/bytes";
import { crc32c } from "../../_internal/bytes/crc32c.ts";
import { turnIfDue } from "../../_internal/event_loop.ts";
import { type Disk, type DiskFile, RealDisk, type Synced } from "../disk.ts";
import { ProtobufWriter } from "../../_internal/bytes/protobuf_writer.ts";
import { unlessDamaged } from "./damage.ts";
import { ProtoReader } from "./protobuf.ts";
import { readSnapshot, writeSnapshot } from "./raftpb.ts";
import { RaftError } from "../errors.ts";
import { NO_BYTES, type Snapshot } from "../types.ts";
import type { SnapshotMark } from "./wal.ts";

/** Bytes between syncs: a large snapshot must hold up neither the process nor the log's own syncs. */
const STEP_BYTES = 2 * 2 ** 20;

function fieldHead(field: number, length: number): Uint8Array {
  const out = new ProtobufWriter(32);
  out.varint(field << 3 | 2);
  out.varint(length);
  return out.view();
}

/** The file's bytes, without a copy of the data. The checksum comes last, when it is known. */
function* piecesOf(snapshot: Snapshot): Generator<Uint8Array> {
  const head = fieldHead(1, snapshot.data.length);
  const tail = new ProtobufWriter();
  writeSnapshot(tail, { ...snapshot, data: NO_BYTES });
  yield concat([fieldHead(2, head.length + snapshot.data.length + tail.length), head]);
  let crc = crc32c(head);
  for (let at = 0; at < snapshot.data.length; at += STEP_BYTES) {
    const piece = snapshot.data.subarray(at, at + STEP_BYTES);
    crc = crc32c(piece, 0, piece.length, crc);
    yield piece;
  }
  tail.uintField(1, crc32c(tail.bytes, 0, tail.length, crc));
  yield tail.view();
}

function writeInSteps(
  file: DiskFile,
  pieces: Iterator<Uint8Array>,
  start: number,
  done: Synced,
): void {
  let position = start;
  try {
    for (let piece; position - start < STEP_BYTES && !(piece = pieces.next()).done;) {
      file.write(piece.value, position);
      position += piece.value.length;
    }
  } catch (error) {
    return done(error as Error);
  }
  if (position - start < STEP_BYTES) return file.sync(done);
  file.sync((error) =>
    error === undefined ? writeInSteps(file, pieces, position, done) : done(error)
  );
}

function corrupted(path: string, reason: string): RaftError {
  return new RaftError("corrupted", `Corrupted snapshot ${path}: ${reason}`);
}

/** Finds the checksum and the data in a file's bytes. */
function unwrap(path: string, bytes: Uint8Array): { crc: number; data: Uint8Array } {
  const reader = new ProtoReader(bytes);
  let crc = 0;
  let data: Uint8Array | undefined;
  try {
    for (let field = reader.next(); field !== 0; field = reader.next()) {
      if (field === 1) crc = reader.uint();
      else if (field === 2) data = reader.bytes();
      else reader.skip();
    }
  } catch (error) {
    throw corrupted(path, (error as Error).message);
  }
  if (data === undefined) throw corrupted(path, "wrong checksum");
  return { crc, data };
}

function decode(path: string, data: Uint8Array, mark: SnapshotMark): Snapshot {
  const snapshot = readSnapshot(data);
  if (snapshot.index === mark.index && snapshot.term === mark.term) return snapshot;
  throw corrupted(path, `it is of entry ${snapshot.index} of term ${snapshot.term}`);
}

export class SnapshotFiles {
  readonly #disk: Disk;
  readonly #directory: string;

  constructor(disk: Disk, directory: string) {
    this.#disk = disk;
    this.#directory = directory;
    disk.makeDirectory(directory);
  }

  #path({ index, term }: SnapshotMark): string {
    const hex = (value: number) => value.toString(16).padStart(16, "0");
    return `${this.#directory}/${hex(term)}-${hex(index)}.snap`;
  }

  /** Writes a snapshot. It has its name only once it is durable. */
  save(snapshot: Snapshot, done: Synced): void {
    const path = this.#path(snapshot);
    const temporary = `${path}.tmp`;
    let file: DiskFile;
    try {
      file = this.#disk.create(temporary);
    } catch (error) {
      return done(error as Error);
    }
    writeInSteps(file, piecesOf(snapshot), 0, (error) => {
      try {
        file.close();
        if (error === undefined) this.#disk.rename(temporary, path);
        else this.#disk.remove(temporary);
      } catch (other) {
        error ??= other as Error;
      }
      if (error !== undefined) done(error);
      else this.#disk.syncDirectory(this.#directory, done);
    });
  }

  /** Reads a snapshot. Throws a `RaftError` (`corrupted`) where the file is damaged or missing. */
  load(mark: SnapshotMark): Snapshot {
    const path = this.#path(mark);
    if (!this.#disk.list(this.#directory).includes(path.slice(this.#directory.length + 1))) {
      throw corrupted(path, "the file is missing");
    }
    const { crc, data } = unwrap(path, this.#disk.read(path));
    if (crc32c(data) !== crc) throw corrupted(path, "wrong checksum");
    return decode(path, data, mark);
  }

  /** Like {@linkcode load}, for a running member: timers and sockets have their turns meanwhile. */
  async loadAsync(mark: SnapshotMark): Promise<Snapshot> {
    const path = this.#path(mark);
    // A program's own `read()` may decrypt, or look elsewhere.
    const isPlain = this.#disk.read === RealDisk.prototype.read;
    const { crc, data } = unwrap(path, isPlain ? await Deno.readFile(path) : this.#disk.read(path));

    let found = 0;
    for (let at = 0; at < data.length; at += STEP_BYTES) {
      const piece = data.subarray(at, at + STEP_BYTES);
      found = crc32c(piece, 0, piece.length, found);
      await turnIfDue(piece.length);
    }
    if (found !== crc) throw corrupted(path, "wrong checksum");
    return decode(path, data, mark);
  }

  /** Reads the newest snapshot that is sound, whether or not the log refers to it. */
  newest(): Snapshot | undefined {
    for (const name of this.#disk.list(this.#directory).sort().reverse()) {
      const [, term, index] = /^([0-9a-f]{16})-([0-9a-f]{16})\.snap$/.exec(name) ?? [];
      if (index === undefined) continue;
      const mark = { term: parseInt(term!, 16), index: parseInt(index, 16) };
      const snapshot = unlessDamaged(() => this.load(mark));
      if (snapshot !== undefined) return snapshot;
    }
    return undefined;
  }

  /** Removes all files but those of `keep`, leftovers of a crash included. */
  prune(keep: readonly SnapshotMark[]): void {
    const names = new Set(keep.map((mark) => this.#path(mark).slice(this.#directory.length + 1)));
    for (const name of this.#disk.list(this.#directory)) {
      if (/\.snap(\.tmp)?$/.test(name) && !names.has(name)) {
        this.#disk.remove(`${this.#directory}/${name}`);
      }
    }
  }
}
