/** Sorts copies of memtables and encodes them as tables. It touches no file, so its work can be dropped at any time. */
import { parentPort } from "node:worker_threads";
import { MemoryFileSystem } from "../../_internal/disk/memory_file_system.ts";
import { type Parcel, unwrap } from "../../_internal/parcel.ts";
import { CompactionJob, type CompactionPlan } from "./compaction.ts";
import { Memtable, type MemtableCopy } from "../engine/memtable.ts";

/** A memtable to encode. */
export interface EncodeRequest {
  readonly plan: CompactionPlan;
  readonly copy: MemtableCopy;
}

/** The contents of a table's file, and its first and last internal key. */
export interface EncodedTable {
  readonly bytes: Uint8Array;
  readonly smallest: Uint8Array;
  readonly largest: Uint8Array;
}

function encode({ plan, copy }: EncodeRequest): EncodedTable[] {
  const files = new MemoryFileSystem({ record: false });
  files.makeDirectory("/tables");
  let count = 0;
  const create = () => ({ number: count, file: files.create(`/tables/${count++}`) });
  const cursor = Object.assign(new Memtable(), copy).cursor();
  const job = new CompactionJob(plan, [cursor], { create }, "a memtable");
  job.step(Infinity);
  return job.added.map(({ number, smallest, largest }) => ({
    bytes: files.contents(`/tables/${number}`),
    smallest,
    largest,
  }));
}

parentPort?.on("message", (request: Parcel<EncodeRequest>) => {
  const tables = encode(unwrap(request));
  parentPort!.postMessage(tables, tables.map(({ bytes }) => bytes.buffer as ArrayBuffer));
});
// The first message says that the worker has started.
parentPort?.postMessage(null);
