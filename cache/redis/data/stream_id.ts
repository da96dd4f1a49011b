/** The IDs of stream entries: 64 bits of milliseconds, then 64 bits of a sequence number. */
import { parseUint64 } from "./numbers.ts";
import { CommandError, type StreamValue } from "./values.ts";

/** The bits of the sequence number. */
export const SEQUENCE_MASK = 2n ** 64n - 1n;

/** The reply for a text that is not an id. */
export const INVALID_ID: CommandError = new CommandError(
  "ERR Invalid stream ID specified as stream command argument",
);

/** An id; a missing sequence becomes `sequence`. @throws the reply. */
export function parseId(text: string, sequence: bigint): bigint {
  const dash = text.indexOf("-", 1);
  const ms = parseUint64(dash < 0 ? text : text.slice(0, dash));
  const seq = dash < 0 ? sequence : parseUint64(text.slice(dash + 1));
  if (ms === undefined || seq === undefined) throw INVALID_ID;
  return ms << 64n | seq;
}

/** `ms-seq` of an id. */
export function formatId(id: bigint): string {
  return `${id >> 64n}-${id & SEQUENCE_MASK}`;
}

/** Entries ever added up to an id, or -1 when that cannot be told. */
export function counterAt(stream: StreamValue, id: bigint): number {
  if (stream.added === 0) return 0;
  if (stream.entries.size === 0 && id <= stream.lastId) return stream.added;
  if (id !== 0n && id < stream.maxDeletedId) return -1;
  if (id === stream.lastId) return stream.added;
  if (id > stream.lastId) return -1;
  const first = stream.entries.first();
  if (stream.maxDeletedId === 0n || (first !== undefined && stream.maxDeletedId < first)) {
    if (first !== undefined && id < first) return stream.added - stream.entries.size;
    if (id === first) return stream.added - stream.entries.size + 1;
  }
  return -1;
}
