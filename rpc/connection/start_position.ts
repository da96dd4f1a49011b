/** Finds the ids from which a subscription can resume, also through the generators around its source. */
import type { AsyncLocalStorage } from "node:async_hooks";
import { builtIn } from "../../_internal/built_in.ts";
import { startIds } from "./call_frame.ts";

let storage: AsyncLocalStorage<StreamPositions> | undefined;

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
    currentPositions()?.start(id);
    return stream.next(...args);
  };
}

/** Returns the positions of the call that is waiting for an item, if there is one. */
export function currentPositions(): StreamPositions | undefined {
  return storage?.getStore();
}

/**
 * Tells a call's client how far the source of its stream has got without an item.
 *
 * An event that a generator has dropped looks like one that it still holds. So a position is sent
 * one checkpoint late, and `subscribe()` uses it only if it cannot resume from its last item.
 */
export class StreamPositions {
  readonly #send: (id: unknown) => void;
  #hasStart: boolean;
  #lastReadId: unknown;
  #checkpointId: unknown;
  #sentId: unknown;
  /** False once a generator has changed an id or read ahead. */
  #keepsIds = true;

  constructor(send: (id: unknown) => void, { hasStart }: { hasStart: boolean }) {
    this.#send = send;
    this.#hasStart = hasStart;
  }

  /** Runs the request for an item, so that the source finds this object. */
  pull<Result>(next: () => Result): Result {
    const hooks = storage ? undefined : builtIn("node:async_hooks");
    if (hooks !== undefined) storage = new hooks.AsyncLocalStorage();
    return storage ? storage.run(this, next) : next();
  }

  start(id: unknown): void {
    if (!this.#hasStart) this.#send(id);
    this.#hasStart = true;
  }

  /** Notes the event that the source is about to yield. */
  read(id: unknown): void {
    this.#lastReadId = id;
  }

  /** Notes that the source's reader has asked for more after all events up to `id`. */
  checkpoint(id: unknown): void {
    const earlier = this.#checkpointId;
    this.#checkpointId = id;
    if (!this.#keepsIds || earlier === undefined || earlier === this.#sentId) return;
    this.#sentId = earlier;
    this.#send(earlier);
  }

  /** Notes an item that has gone to the client. */
  sent(item: unknown): void {
    this.#hasStart = true;
    this.#checkpointId = undefined;
    if (this.#lastReadId === undefined) return;
    this.#keepsIds &&= (item as { id?: unknown } | undefined)?.id === this.#lastReadId;
  }
}
