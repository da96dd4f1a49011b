/**
 * The write-ahead log, which holds the lines that are in no segment yet.
 *
 *     log        := record(checkpoint)  record(batch)*
 *     record     := FF 4C 47 FE  size(fixed32)  payload  CRC-32(fixed32)
 *     payload    := field(JSON of the header)  (field(positions)  field(lengths)  field(text))*
 *     field      := size(varint)  bytes
 *     lengths    := those of each line and of its metadata in the text, in UTF-16 units (varints)
 *
 * A batch's header has its agent, its ID and the labels of each run. A checkpoint's has what must
 * outlive earlier logs. No UTF-8 contains the mark, so a reader finds the record after a damaged one.
 */
import { Buffer } from "node:buffer";
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import { readVarint, varintEnd } from "../../../_internal/bytes/read_varint.ts";
import type { LogWriter } from "../../common/disk/log_writer.ts";
import type { LabelList } from "../../series/internal.ts";
import type { Batch, Entry, Run } from "./entry.ts";
import { joinFields, splitFields, verified, withChecksum } from "./_framing.ts";
import { encodePositions, Positions } from "./_positions.ts";
import { decodeText } from "./_text_column.ts";

export interface Checkpoint {
  /** The highest sequence number so far. */
  readonly sequence: number;
  /** The latest batch IDs of each agent. */
  readonly batchIds: readonly (readonly [agent: string, ids: readonly string[]])[];
}

const MARK = Uint8Array.of(0xff, 0x4c, 0x47, 0xfe);
const HEADER_BYTES = 8;

function encodeRun({ entries }: Run): Uint8Array[] {
  const lengths = new ByteWriter(3 * entries.length), texts: string[] = [];
  for (const { line, metadata } of entries) {
    lengths.varint(line.length);
    lengths.varint(metadata.length);
    texts.push(line);
    if (metadata !== "") texts.push(metadata);
  }
  return [encodePositions(entries), lengths.view(), Buffer.from(texts.join(""))];
}

function decodeRun([positions, lengths, bytes]: Uint8Array[]): Entry[] {
  const entries = new Positions(positions!).entries(), text = decodeText(bytes!);
  let at = 0, start = 0;
  const next = () => {
    const part = text.slice(start, start += readVarint(lengths!, at, lengths!.length));
    at = varintEnd;
    return part;
  };
  for (const entry of entries) [entry.line, entry.metadata] = [next(), next()];
  return entries;
}

function encodeRecord(header: object, runs: readonly Run[]): Uint8Array {
  const payload = joinFields([Buffer.from(JSON.stringify(header)), ...runs.flatMap(encodeRun)]);
  const record = Buffer.concat([MARK, new Uint8Array(4), withChecksum(payload)]);
  record.writeUInt32LE(payload.length, MARK.length);
  return record;
}

export function encodeBatch({ agent, id, runs }: Batch): Uint8Array {
  return encodeRecord({ agent, id, labels: runs.map(({ labels }) => labels) }, runs);
}

export function encodeCheckpoint(checkpoint: Checkpoint): Uint8Array {
  return encodeRecord(checkpoint, []);
}

function decodeRecord(payload: Uint8Array): Batch | Checkpoint {
  const [first, ...fields] = splitFields(payload), header = JSON.parse(decodeText(first!));
  if ("sequence" in header) return header;
  const runs = header.labels.map((labels: LabelList, i: number) => (
    { labels, entries: decodeRun(fields.slice(3 * i, 3 * i + 3)) }
  ));
  return { agent: header.agent, id: header.id, runs };
}

/** Visits the whole records. Returns their end, and the offsets of damage before it. */
export function replay(
  bytes: Buffer,
  visit: (record: Batch | Checkpoint) => void,
): { end: number; damaged: number[] } {
  const damaged: number[] = [];
  let end = 0;
  for (let at = 0; (at = bytes.indexOf(MARK, at)) >= 0 && at + HEADER_BYTES <= bytes.length;) {
    const size = bytes.readUInt32LE(at + MARK.length), next = at + HEADER_BYTES + size + 4;
    const payload = size > 0 && next <= bytes.length &&
      verified(bytes.subarray(at + HEADER_BYTES, next));
    if (!payload) {
      at++;
      continue;
    }
    if (at > end) damaged.push(end);
    visit(decodeRecord(payload));
    at = end = next;
  }
  return { end, damaged };
}

/** Resolves when the records are durable. After a failure, it takes them back. */
export async function writeRecords(wal: LogWriter, records: readonly Uint8Array[]): Promise<void> {
  if (wal.failure) wal.rollBack();
  try {
    for (const record of records) wal.append(record);
    await wal.syncLater();
  } catch (error) {
    wal.rollBack();
    throw error;
  }
}
