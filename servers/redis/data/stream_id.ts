/** The IDs of stream entries: 64 bits of milliseconds, then 64 bits of a sequence number. */
import { parseUint64 } from "./numbers.ts";
import { CommandError, type StreamValue } from "./values.ts";

/** The bits of the sequence number. */
export const SEQUENCE_MASK = 2n ** 64n - 1n;

/** The greatest ID. */
export const MAX_ID = 2n ** 128n - 1n;

/** The reply for a text that is not an id. */
export const INVALID_ID: CommandError = new CommandError(
  "ERR Invalid stream ID specified as stream command argument",
);

/** An id, or undefined for any other text; a missing sequence becomes `sequence`. */
export function tryParseId(text: string, sequence: bigint): bigint | undefined {
  const dash = text.indexOf("-", 1);
  const ms = parseUint64(dash < 0 ? text : text.slice(0, dash));
  const seq = dash < 0 ? sequence : parseUint64(text.slice(dash + 1));
  return ms === undefined || seq === undefined ? undefined : ms << 64n | seq;
}

/** The same, for a text that must be an id. @throws the reply. */
export function parseId(text: string, sequence: bigint): bigint {
  const id = tryParseId(text, sequence);
  if (id === undefined) throw INVALID_ID;
  return id;
}

/** `ms-seq` of an id. */
export function formatId(id: bigint): string {
  return `${id >> 64n}-${id & SEQUENCE_MASK}`;
}

/**
 * Entries ever added up to an id, or -1 when that cannot be told without a scan. As the page of
 * XINFO GROUPS says, it is known only at the two ends of a stream.
 */
export function counterAt(stream: StreamValue, id: bigint): number {
  const { added, entries, lastId, maxDeletedId } = stream;
  const first = entries.first();
  const isAtEnd = first === undefined ? id <= lastId : id === lastId;
  if (isAtEnd || added === 0) return added;

  // At the start, it is known if all entries that are gone came before the first that is left.
  const isAtStart = first !== undefined && id <= first && maxDeletedId < first;
  return isAtStart ? added - entries.size + Number(id === first) : -1;
}
