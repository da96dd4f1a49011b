/** Finds the id after which a subscription begins, also through the generators around its source. */
import type { AsyncLocalStorage } from "node:async_hooks";
import { builtIn } from "../../_internal/built_in.ts";
import { startIds } from "./call_frame.ts";

type StartListener = (id: unknown) => void;

let listeners: AsyncLocalStorage<StartListener> | undefined;

/**
 * Declares that a stream begins after `id`. A call learns that if it returns the stream, or waits
 * for it to get its first item. So a generator that has items of its own to send first is not
 * resumed beyond them.
 */
export function markStart(stream: AsyncIterator<unknown>, id: unknown): void {
  startIds.set(stream, id);
  const { next } = stream;
  stream.next = (...args) => {
    stream.next = next;
    listeners?.getStore()?.(id);
    return stream.next(...args);
  };
}

/** Runs `pull`, and tells `listener` the start of each marked stream that it begins to read. */
export function listenForStart<Result>(listener: StartListener, pull: () => Result): Result {
  const hooks = builtIn("node:async_hooks");
  if (hooks === undefined) return pull();
  listeners ??= new hooks.AsyncLocalStorage();
  return listeners.run(listener, pull);
}
