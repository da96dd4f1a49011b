/**
 * The bodies of a forwarded proposal and of its response.
 *
 * The request is a byte for the entry's type, and then its data. The response is the entry's index and
 * term, each as a big-endian double.
 */
import type { Entry, EntryType } from "../types.ts";
import type { Position } from "./replica.ts";

const ENTRY_TYPES: readonly EntryType[] = ["EntryNormal", "EntryConfChange", "EntryConfChangeV2"];

export function encodeProposal(type: EntryType, data: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(data.length + 1);
  bytes[0] = ENTRY_TYPES.indexOf(type);
  bytes.set(data, 1);
  return bytes;
}

export function decodeProposal(bytes: Uint8Array): Pick<Entry, "type" | "data"> {
  return { type: ENTRY_TYPES[bytes[0] ?? 0] ?? "EntryNormal", data: bytes.subarray(1) };
}

export function encodePosition({ index, term }: Position): Uint8Array {
  const bytes = new Uint8Array(16);
  const view = new DataView(bytes.buffer);
  view.setFloat64(0, index);
  view.setFloat64(8, term);
  return bytes;
}

export function decodePosition(bytes: Uint8Array): Position {
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  return { index: view.getFloat64(0), term: view.getFloat64(8) };
}
