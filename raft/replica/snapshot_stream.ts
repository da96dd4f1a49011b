/** The state of either kind of machine as a stream of chunks, for a member that the log no longer reaches. */
import { turnIfDue } from "../../_internal/event_loop.ts";
import { RaftError } from "../errors.ts";
import { checkSnapshot, isDurable } from "./machine_checks.ts";
import type { DurableStateMachine, StateExport, StateMachine } from "../state_machine.ts";

const CHUNK_BYTES = 2 ** 20;
/** The size of a snapshot that has to fit in memory. */
const MAX_SNAPSHOT_BYTES = 2 ** 31 - 1;

type Machine = StateMachine | DurableStateMachine;

/** Freezes the state as of the call. */
export async function exportState(
  machine: Machine,
  replica: { encodeState(): Uint8Array | Promise<Uint8Array> },
): Promise<StateExport> {
  if (isDurable(machine)) return machine.exportState();
  return chunksOf(checkSnapshot(await replica.encodeState()));
}

/** Cuts the data of a snapshot into chunks. */
export function chunksOf(data: Uint8Array): StateExport {
  return {
    *[Symbol.iterator]() {
      for (let at = 0; at < data.length; at += CHUNK_BYTES) {
        yield data.subarray(at, at + CHUNK_BYTES);
      }
    },
    [Symbol.dispose]() {},
  };
}

/** Passes chunks on, and lets timers and sockets run between them. */
export async function* paced(
  chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    yield chunk;
    await turnIfDue(chunk.length);
    signal.throwIfAborted();
  }
}

/** Takes in another member's state, and returns the data of its snapshot. */
export async function importState(
  machine: Machine,
  chunks: AsyncIterable<Uint8Array>,
): Promise<Uint8Array> {
  if (!isDurable(machine)) return await joinChunks(chunks);
  return checkSnapshot(await machine.importState(chunks), "importState");
}

/** Puts the data of a snapshot together again. */
export async function joinChunks(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  let sizeBytes = 0;
  for await (const chunk of chunks) {
    parts.push(chunk);
    sizeBytes += chunk.length;
    if (sizeBytes > MAX_SNAPSHOT_BYTES) {
      throw new RaftError("too_large", `A snapshot of more than ${MAX_SNAPSHOT_BYTES} bytes`);
    }
  }
  const data = new Uint8Array(sizeBytes);
  for (let part; (part = parts.pop()) !== undefined; await turnIfDue(part.length)) {
    data.set(part, sizeBytes -= part.length);
  }
  return data;
}
