/**
 * A store's folder, format 1, has the shared log of its groups in `log/` and a `kv` database in
 * `rows/`. Besides the rows of keys (see `row_keys.ts`), that database has these records:
 *
 * ```text
 * 0x00 "i"      Identity, as JSON
 * 0x00 "b"      AddressBook, as JSON
 * 0x00 "s"      the scheduler's GroupState and ClusterState, as JSON
 * 0x00 "r" id   a region's Descriptor, as JSON; the id is decimal
 * 0x00 "p" id   its Progress: the fields in their order, as varints
 * ```
 */
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import { RaftError } from "../../../raft/internal.ts";
import {
  jsonBytes,
  type Members,
  parseJson,
  Reader,
  textBytes,
} from "../../multi_raft/internal.ts";
import type { RowChange, RowStore } from "./_row_store.ts";

export const FORMAT = 1;
export const IDENTITY = textBytes("\0i");
export const ADDRESS_BOOK = textBytes("\0b");
export const SCHEDULER = textBytes("\0s");

export interface Identity {
  readonly format: number;
  /** Lets a store that is cut off while it joins ask again and get the same id. */
  readonly ticket: string;
  /** Empty until the store has joined. */
  readonly cluster: string;
  readonly store: number;
}

/** A merge that a region has promised to take part in. A source is frozen: it serves nothing. */
export interface PendingMerge {
  readonly id: number;
  readonly role: "source" | "target";
  readonly partner: number;
}

/** The facts about a region that seldom change. Keys are written by `keyText()`. */
export interface Descriptor {
  readonly id: number;
  /** It never changes: a region keeps the left half of a split, and absorbs its right neighbour. */
  readonly start: string;
  readonly end: string;
  /** For any one key, the version of its region only grows. */
  readonly version: number;
  readonly members: Members;
  readonly merge?: PendingMerge | undefined;
  /** The latest merge that it has been asked about. Earlier ones are refused. */
  readonly lastMerge: number;
}

/** The facts that change with each write. The sizes are estimates that all replicas share. */
export interface Progress {
  index: number;
  term: number;
  safePoint: number;
  sizeBytes: number;
  rows: number;
  /** The rows deleted since the size was measured. */
  deletions: number;
}

export function descriptorRow(id: number): Uint8Array {
  return textBytes(`\0r${id}`);
}

export function progressRow(id: number): Uint8Array {
  return textBytes(`\0p${id}`);
}

export function putJson(key: Uint8Array, value: unknown): RowChange {
  return { type: "put", key, value: jsonBytes(value) };
}

export function getJson<Value>(rows: RowStore, key: Uint8Array): Value | undefined {
  const value = rows.get(key);
  return value && parseJson<Value>(value);
}

const scratch = new ByteWriter();

export function putProgress(key: Uint8Array, progress: Progress): RowChange {
  scratch.clear();
  scratch.varint(progress.index);
  scratch.varint(progress.term);
  scratch.varint(progress.safePoint);
  scratch.varint(progress.sizeBytes);
  scratch.varint(progress.rows);
  scratch.varint(progress.deletions);
  return { type: "put", key, value: scratch.copy() };
}

export function putRegion(descriptor: Descriptor, progress: Progress): RowChange[] {
  const { id } = descriptor;
  return [putJson(descriptorRow(id), descriptor), putProgress(progressRow(id), progress)];
}

export function deleteRegion(id: number): RowChange[] {
  return [{ type: "delete", key: descriptorRow(id) }, { type: "delete", key: progressRow(id) }];
}

export function readRegions(rows: RowStore): [Descriptor, Progress][] {
  const regions: [Descriptor, Progress][] = [];
  using records = rows.rows(textBytes("\0r"), SCHEDULER);
  for (let record; (record = records.nextSync()) !== undefined;) {
    const descriptor = parseJson<Descriptor>(record[1]);
    const progress = rows.get(progressRow(descriptor.id));
    if (progress === undefined) {
      throw new RaftError("corrupted", `Region ${descriptor.id} is incomplete`);
    }
    const reader = new Reader(progress);
    regions.push([descriptor, {
      index: reader.varint(),
      term: reader.varint(),
      safePoint: reader.varint(),
      sizeBytes: reader.varint(),
      rows: reader.varint(),
      deletions: reader.varint(),
    }]);
  }
  return regions;
}
