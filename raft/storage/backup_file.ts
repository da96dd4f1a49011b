/**
 * The backup of a state machine. Numbers are little-endian.
 *
 *     magic    8 bytes: "GWRAFTBK"
 *     record   the header, protobuf { version = 1, index = 2, term = 3, is_durable = 4 }
 *     record…  the state: pieces of a snapshot's data, or the chunks of `exportState()` as they came
 *     end      a record without data, whose length is 0xffffffff
 *
 * A record is its length (4 bytes), a checksum (4 bytes) and its data. The checksum is the CRC-32C of
 * the data of all records so far, so a record that is missing or out of place shows. The version is 1.
 */
import { concat, equals } from "@std/bytes";
import { crc32c } from "../../_internal/bytes/crc32c.ts";
import { ProtobufWriter } from "../../_internal/bytes/protobuf_writer.ts";
import { turnIfDue } from "../../_internal/event_loop.ts";
import { RaftError } from "../errors.ts";
import type { StateExport } from "../state_machine.ts";
import { NO_BYTES } from "../types.ts";
import { ProtoReader } from "./protobuf.ts";

const MAGIC = new TextEncoder().encode("GWRAFTBK");
const VERSION = 1;
const RECORD_HEAD_BYTES = 8;
const END = 0xffff_ffff;

export interface BackupHeader {
  /** The last entry that the state has, and its term. */
  index: number;
  term: number;
  /** Whether the state is that of a `DurableStateMachine`. */
  isDurable: boolean;
}

/** Returns the bytes at a position: as many as were asked for, or as there are. */
export type BackupSource = (position: number, sizeBytes: number) => Uint8Array;

function* piecesOf(header: BackupHeader, state: StateExport): Generator<Uint8Array> {
  let crc = 0;
  const record = (data: Uint8Array, length = data.length) => {
    crc = crc32c(data, 0, data.length, crc);
    const head = new DataView(new ArrayBuffer(RECORD_HEAD_BYTES));
    head.setUint32(0, length, true);
    head.setUint32(4, crc, true);
    return concat([new Uint8Array(head.buffer), data]);
  };

  const fields = new ProtobufWriter();
  fields.uintField(1, VERSION);
  fields.uintField(2, header.index);
  fields.uintField(3, header.term);
  fields.uintField(4, Number(header.isDurable));
  yield concat([MAGIC, record(fields.view())]);

  for (const chunk of state) yield record(chunk);
  yield record(NO_BYTES, END);
}

/** Streams a backup. The state is released when the stream ends, fails or is cancelled. */
export function encodeBackup(header: BackupHeader, state: StateExport): ReadableStream<Uint8Array> {
  const pieces = piecesOf(header, state);
  const release = () => {
    pieces.return(undefined);
    state[Symbol.dispose]();
  };

  return new ReadableStream({
    pull(controller) {
      let next: IteratorResult<Uint8Array>;
      try {
        next = pieces.next();
      } catch (error) {
        release();
        throw error;
      }
      if (next.done) {
        release();
        return controller.close();
      }
      controller.enqueue(next.value);
      return turnIfDue(next.value.length);
    },
    cancel: release,
  });
}

function corrupted(reason: string): RaftError {
  return new RaftError("corrupted", `Cannot read the backup: ${reason}`);
}

/** Yields the data of each record, and returns the last checksum. */
function* recordsOf(read: BackupSource): Generator<Uint8Array, number> {
  if (!equals(read(0, MAGIC.length), MAGIC)) throw corrupted("it is not from RaftNode.backup()");

  for (let position = MAGIC.length, crc = 0;;) {
    const head = read(position, RECORD_HEAD_BYTES);
    if (head.length < RECORD_HEAD_BYTES) throw corrupted("it is cut short");
    const view = new DataView(head.buffer, head.byteOffset);
    const length = view.getUint32(0, true);
    const data = length === END ? NO_BYTES : read(position + RECORD_HEAD_BYTES, length);
    if (length !== END && data.length < length) throw corrupted("it is cut short");

    crc = crc32c(data, 0, data.length, crc);
    if (crc !== view.getUint32(4, true)) throw corrupted(`wrong checksum at byte ${position}`);
    position += RECORD_HEAD_BYTES + data.length;
    if (length !== END) yield data;
    else if (read(position, 1).length === 0) return crc;
    else {throw corrupted(
        `it goes on after its end at byte ${position}, as if two were in one file`,
      );}
  }
}

function decodeHeader(bytes: Uint8Array): BackupHeader {
  const fields = new Map<number, number>();
  const reader = new ProtoReader(bytes);
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    fields.set(field, reader.uint());
    const version = fields.get(1);
    if (version !== VERSION) throw corrupted(`format ${version} needs a newer version`);
  }

  const [index = 0, term = 0] = [fields.get(2), fields.get(3)];
  if (index === 0) throw corrupted("its header names no entry");
  return { index, term, isDurable: fields.get(4) === 1 };
}

/** Reads a whole backup, and returns its header and checksum. Rejects with a `RaftError` (`corrupted`). */
export async function verifyBackup(read: BackupSource): Promise<BackupHeader & { crc: number }> {
  const records = recordsOf(read);
  let next = records.next();
  const header = decodeHeader(next.done ? NO_BYTES : next.value);

  for (; !next.done; next = records.next()) await turnIfDue(next.value.length);
  return { ...header, crc: next.value };
}

/** Yields the chunks of the state. */
export async function* stateOf(read: BackupSource): AsyncGenerator<Uint8Array> {
  const records = recordsOf(read);
  records.next();
  for (const chunk of records) {
    yield chunk;
    await turnIfDue(chunk.length);
  }
}
