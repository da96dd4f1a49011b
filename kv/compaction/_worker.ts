/** Runs compactions in a worker: gets names and positions, writes table files. */
import { parentPort } from "node:worker_threads";
import { CompactionJob, type CompactionPlan } from "./compaction.ts";
import { TableReader } from "../tables/table_reader.ts";
import { RealFileSystem } from "../../_internal/disk/file_system.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { type Parcel, unwrap } from "../../_internal/parcel.ts";
import { CorruptionError } from "../errors.ts";

/** One compaction to run. */
export interface CompactionRequest {
  readonly path: string;
  readonly plan: CompactionPlan;
  readonly inputs: readonly { readonly number: number; readonly name: string }[];
  /** Numbers of files that the result may take. */
  readonly numbers: readonly number[];
}

/** A table that was written. */
export interface WrittenTable {
  readonly number: number;
  readonly sizeBytes: number;
  readonly smallest: Uint8Array;
  readonly largest: Uint8Array;
}

/** How it went; damage keeps its place, so that it can be thrown again on the other side. */
export type CompactionReply =
  | { readonly kind: "done"; readonly added: readonly WrittenTable[] }
  | ({ readonly kind: "corrupt" } & Pick<CorruptionError, "file" | "offset" | "reason">)
  | { readonly kind: "failed"; readonly message: string };

function compact({ path, plan, inputs, numbers }: CompactionRequest): WrittenTable[] {
  const fs = new RealFileSystem();
  const readers: TableReader[] = [];
  let job: CompactionJob | undefined;
  try {
    for (const { number, name } of inputs) {
      const file = fs.open(name);
      try {
        readers.push(new TableReader(file, name, number, undefined));
      } catch (error) {
        file.close();
        throw error;
      }
    }
    let used = 0;
    const create = () => {
      const number = numbers[used++];
      if (number === undefined) throw new Error("a compaction wrote more tables than planned");
      return { number, file: fs.create(`${path}/${String(number).padStart(6, "0")}.ldb`) };
    };
    job = new CompactionJob(plan, readers.map((reader) => reader.cursor(false)), { create }, path);
    job.step(Infinity);
    return job.added.map(({ number, sizeBytes, smallest, largest }) => ({
      number,
      sizeBytes,
      smallest,
      largest,
    }));
  } catch (error) {
    job?.abort();
    throw error;
  } finally {
    for (const reader of readers) reader.release();
  }
}

function replyTo(request: CompactionRequest): CompactionReply {
  try {
    return { kind: "done", added: compact(request) };
  } catch (error) {
    if (!(error instanceof CorruptionError)) return { kind: "failed", message: messageOf(error) };
    return { kind: "corrupt", file: error.file, offset: error.offset, reason: error.reason };
  }
}

parentPort?.on("message", (request: Parcel<CompactionRequest>) => {
  parentPort!.postMessage(replyTo(unwrap(request)));
});
// The first message says that the worker has started.
parentPort?.postMessage(null);
