/** Fan-in, fan-out and concurrent stages. Each reads its sources only as fast as its results are taken. */
import { checkOptions, checkValue, integer } from "../../_internal/options.ts";
import { onAbort, signalOf, type WaitOptions } from "../../_internal/sync/wait_list.ts";
import { Channel } from "./channel.ts";
import { TaskGroup } from "./task_group.ts";

/** Values to read: an array, a generator, a `ReadableStream` or a channel. */
export type Source<Value> = AsyncIterable<Value> | Iterable<Value>;

/** Options of {@linkcode stage}. */
export interface StageOptions extends WaitOptions {
  /** The most values that are in work, or done and not yet taken. Default: 1. */
  concurrency?: number | undefined;
  /** Whether results keep the order of the source. Default: `true`. */
  ordered?: boolean | undefined;
}

function iteratorOf<Value>(source: Source<Value>): AsyncIterator<Value> | Iterator<Value> {
  if (source instanceof ReadableStream) {
    // The stream's own iterator would cancel only after its pending read.
    const reader = source.getReader();
    return {
      next: () => reader.read() as Promise<IteratorResult<Value>>,
      return: () => reader.cancel().then(() => ({ done: true, value: undefined })),
    };
  }
  const make = (source as AsyncIterable<Value>)[Symbol.asyncIterator];
  return make ? make.call(source) : (source as Iterable<Value>)[Symbol.iterator]();
}

/** Iterates until the signal aborts, also while the source is silent, and then ends the source. */
function until<Value>(source: Source<Value>, signal: AbortSignal): AsyncIterable<Value> {
  if (source instanceof Channel) return source.values({ signal });
  const iterator = iteratorOf(source);
  const end = async () => await iterator.return?.() ?? { done: true, value: undefined };
  const next = () =>
    new Promise<IteratorResult<Value>>((resolve, reject) => {
      const abort = () => {
        // A generator ends only after its pending step, which may never come.
        end().catch(() => {});
        reject(signal.reason);
      };
      if (signal.aborted) return abort();
      const step = iterator.next();
      const unlisten = onAbort(signal, abort);
      Promise.resolve(step).finally(unlisten).then(resolve, reject);
    });
  return { [Symbol.asyncIterator]: () => ({ next, return: end }) };
}

/** Yields what the tasks of `start` send. They start at the first value, and end with the loop. */
async function* produce<Value>(
  signal: AbortSignal | undefined,
  start: (group: TaskGroup, output: Channel<Value>) => void,
): AsyncGenerator<Value, void, undefined> {
  const output = new Channel<Value>();
  const group = new TaskGroup({ signal });
  start(group, output);
  const ended = Promise.resolve(group[Symbol.asyncDispose]());
  ended.then(() => output.close(), () => output.close());
  try {
    yield* output;
  } finally {
    group.cancel();
    await ended;
  }
}

/** Merges sources in the order in which their values come. It reads one value ahead in each. */
export function fanIn<Value>(
  sources: Iterable<Source<Value>>,
  options?: WaitOptions,
): AsyncGenerator<Value, void, undefined> {
  const all = [...sources];
  return produce<Value>(signalOf("fanIn()", options), (group, output) => {
    for (const source of all) {
      group.spawn(async function fanIn(signal) {
        for await (const value of until(source, signal)) await output.send(value, { signal });
      });
    }
  });
}

/**
 * Sends every value to each of the channels, at the pace of the slowest, and then closes them, with the
 * error if there is one. A channel that its reader has closed is left out. To share values out instead,
 * let several tasks receive from one channel.
 */
export async function fanOut<Value>(
  source: Source<Value>,
  outputs: readonly Channel<Value>[],
  options?: WaitOptions,
): Promise<void> {
  const signal = signalOf("fanOut()", options) ?? new AbortController().signal;
  let failure: unknown;
  try {
    for await (const value of until(source, signal)) {
      await Promise.all(outputs.map((output) =>
        output.send(value, { signal }).catch((error) => {
          if (!output.isClosed) throw error;
        })
      ));
      if (outputs.every(({ isClosed }) => isClosed)) break;
    }
  } catch (error) {
    throw failure = error;
  } finally {
    for (const output of outputs) output.close(failure);
  }
}

/**
 * Maps a source with several calls at once. An error, an abort or leaving the loop cancels the calls
 * that run, waits for them, and ends the source. Stages nest into a pipeline.
 *
 * @example
 * ```ts
 * import { stage } from "@groundwork/std/rpc/concurrency";
 * import { assertEquals } from "@std/assert";
 *
 * const squares = stage([1, 2, 3], (n) => Promise.resolve(n * n), { concurrency: 2 });
 * assertEquals(await Array.fromAsync(stage(squares, String)), ["1", "4", "9"]);
 * ```
 */
export function stage<Value, Result>(
  source: Source<Value>,
  map: (value: Value, signal: AbortSignal) => Result | PromiseLike<Result>,
  options: StageOptions = {},
): AsyncGenerator<Result, void, undefined> {
  checkValue("stage()", "map", map, "function");
  const { concurrency = 1, ordered = true, signal } = checkOptions("stage()", options, {
    concurrency: integer(1),
    ordered: "boolean",
    signal: "signal",
  });
  return produce<Result>(signal, (group, output) => {
    group.spawn(async function stage(signal) {
      const slots = new Channel<void>(concurrency);
      let previous: Promise<void> | undefined;
      await slots.send();
      for await (const value of until(source, signal)) {
        const turn = ordered ? previous : undefined;
        previous = group.spawn(async function stage() {
          const result = await map(value, signal);
          await turn;
          await output.send(result, { signal });
          slots.tryReceive();
        });
        await slots.send(undefined, { signal });
      }
    });
  });
}
