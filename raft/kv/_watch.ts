/** Follows the history of a state, for `ReplicatedStore.watch()`. */
import { compareBytes } from "../../kv/internal.ts";
import type { Codec, Namespace, NamespaceRange } from "../../kv/mod.ts";
import { currentPositions } from "../../rpc/core/internal.ts";
import { RaftError } from "../errors.ts";
import type { HistoryRecord, Write } from "./_history.ts";
import type { StoreChange, StoreEvent } from "./types.ts";

/** A watcher of a quiet range hears of its position this often, so that it can still resume from it. */
const PROGRESS_MS = 60_000;
/** The position of a quiet subscriber lags by up to two checkpoints, and has to stay in the history. */
const CHECKPOINTS_IN_HISTORY = 8;
const EVENT_ID = /^(?<epoch>[0-9a-f]+):(?<index>\d+)$/;

export interface WatchHost {
  readonly epoch: string;
  readonly historyMs: number;
  monotonic(): number;
  readHistory(after: number): HistoryRecord[];
  /** Resolves when there may be more records. Rejects if the watch has to end. */
  wait(): Promise<void>;
  /** Throws if the watch has to end. */
  check(): void;
  /** Returns the error that the watcher gets for a failure. */
  translate(error: unknown): unknown;
}

/** Returns the index that an index or an event's id stands for. */
export function parsePosition(after: number | string, epoch: string): number {
  if (typeof after === "number") return after;

  const parts = EVENT_ID.exec(after)?.groups;
  if (parts === undefined) throw new RaftError("invalid_argument", "after is not an event's id");
  if (parts.epoch === epoch) return Number(parts.index);
  throw new RaftError("compacted", `The event ${after} is from before a restore or a recovery`);
}

/** Returns a function that picks and decodes the writes to a range of a namespace. */
export function selectChanges<K, V>(
  namespace: Namespace<K, V>,
  range: NamespaceRange<K>,
  codecs: { key: Codec<K>; value: Codec<V> },
): (writes: readonly Write[]) => StoreChange<K, V>[] {
  const bounds = Object.entries(range).filter(([, bound]) => bound !== undefined);
  const { from, to } = namespace.deleteRangeOperation(Object.fromEntries(bounds));
  const prefixBytes = namespace.deleteRangeOperation().from.length;

  return (writes) =>
    writes.filter(({ key }) => compareBytes(key, from) >= 0 && compareBytes(key, to) < 0)
      .map((write) => {
        const key = codecs.key.decode(write.key.slice(prefixBytes));
        if (write.value === undefined) return { type: "delete", key };
        return { type: "put", key, value: codecs.value.decode(write.value.slice()) };
      });
}

export async function* follow<K, V>(
  host: WatchHost,
  after: number,
  select: (writes: readonly Write[]) => StoreChange<K, V>[],
): AsyncGenerator<StoreEvent<K, V>, never, undefined> {
  const positions = currentPositions();
  const checkpointMs = Math.min(PROGRESS_MS, host.historyMs / CHECKPOINTS_IN_HISTORY);
  let toldAtMs = host.monotonic();
  let checkpointAtMs = toldAtMs;
  try {
    while (true) {
      host.check();
      if (host.monotonic() - checkpointAtMs >= checkpointMs) {
        checkpointAtMs = host.monotonic();
        positions?.checkpoint(`${host.epoch}:${after}`);
      }

      const records = host.readHistory(after);
      if (records.length === 0) await host.wait();

      for (const { index, writes } of records) {
        after = index;
        const changes = select(writes);
        if (changes.length === 0 && host.monotonic() - toldAtMs < PROGRESS_MS) continue;
        toldAtMs = host.monotonic();
        const id = `${host.epoch}:${index}`;
        positions?.read(id);
        yield { id, index, changes };
        host.check();
      }
    }
  } catch (error) {
    throw host.translate(error);
  }
}
