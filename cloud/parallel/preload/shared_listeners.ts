/** The listeners of the emitters that outlive a file, such as `process` and its streams. */
import type { EventEmitter } from "node:events";
import type { ProjectCode } from "./project_code.ts";

/** These come only after a worker's last file, so no test can notice their listeners. */
const FINAL_EVENTS: readonly unknown[] = ["exit", "beforeExit"];

type Callback = (...args: unknown[]) => void;

export interface Listener {
  readonly emitter: EventEmitter;
  readonly event: string | symbol;
  /** That of `once()` is a wrapper. */
  readonly callback: Callback & { readonly listener?: Callback };
}

export function readListeners(emitters: readonly EventEmitter[]): Listener[] {
  return emitters.flatMap((emitter) =>
    emitter.eventNames().flatMap((event) =>
      emitter.rawListeners(event).map((callback) => ({ emitter, event, callback }) as Listener)
    )
  );
}

export function listenersBeyond(
  these: readonly Listener[],
  others: readonly Listener[],
): Listener[] {
  return these.filter(({ emitter, event, callback }) =>
    !others.some((other) =>
      other.emitter === emitter && other.event === event && other.callback === callback
    )
  );
}

/** Returns a reason if a package's listener cannot stay for the next file. */
export function checkPackageListener({ emitter, event }: Listener): string | undefined {
  // One more would cause a warning.
  const isFull = emitter.listenerCount(event) === emitter.getMaxListeners();
  if (FINAL_EVENTS.includes(event) && !isFull) return undefined;
  return `a package listens for ${String(event)}`;
}

/** Removes the project's listeners, and adds those that are lost. Returns a reason if a difference remains. */
export function restoreListeners(
  before: readonly Listener[],
  after: readonly Listener[],
  code: ProjectCode,
): string | undefined {
  let doubt: string | undefined;
  for (const added of listenersBeyond(after, before)) {
    const { emitter, event, callback } = added;
    if (code.defines(callback.listener ?? callback)) emitter.removeListener(event, callback);
    else doubt ??= checkPackageListener(added);
  }

  for (const { emitter, event, callback } of listenersBeyond(before, after)) {
    emitter.on(event, callback);
  }
  return doubt;
}
