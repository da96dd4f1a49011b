import { checkOptions } from "../../_internal/options.ts";
import { type Observer, observers } from "../../_internal/sync/observer.ts";
import { CallSite, ResourceNames } from "./_call_site.ts";
import {
  type LeakKind,
  type Track,
  trackHandles,
  trackListeners,
  trackSockets,
  trackTimers,
} from "./_leak_sources.ts";
import { microtask } from "../../_internal/time.ts";

/** Something that a test has left behind. */
export interface Leak {
  /** Its kind. A wait on a channel or a lock that has not ended counts as a task. */
  readonly kind: LeakKind;
  /** A few words about it, such as `interval of 500 ms`. */
  readonly description: string;
  /** The file and the line that made it. */
  readonly site: string;
}

/** Options of {@linkcode leaks}. */
export interface LeaksOptions {
  /** Leaves out the leaks whose description or site matches. */
  ignore?: RegExp | undefined;
}

/** The result of {@linkcode leaks}. */
export interface LeakCheck extends AsyncDisposable {
  /** Lists what has been made since the check began and is still there. */
  list(): Leak[];
}

/** The error at the end of a {@linkcode leaks} block. */
export class LeakError extends Error {
  /** Always `"LeakError"`. */
  override readonly name = "LeakError";
  /** Everything that was left. */
  readonly leaks: readonly Leak[];

  /** Makes the error, with a line for each leak. */
  constructor(leaks: readonly Leak[]) {
    const lines = leaks.map(({ kind, description, site }) =>
      `\n  ${kind}: ${description}, made at ${site}`
    );
    super(
      `The test has ${leaks.length} ${leaks.length === 1 ? "leak" : "leaks"}:${lines.join("")}`,
    );
    this.leaks = leaks;
  }
}

/** The rounds of microtasks that tasks get to unwind, after they were cancelled. */
const UNWIND_ROUNDS = 200;
const FIRST_SWEEP = 1_024;

function taskObserver(track: Track): Observer {
  const names = new ResourceNames();
  const follow = <Result>(description: string, promise: Promise<Result>, site?: CallSite) => {
    let isOpen = true;
    track("task", description, () => isOpen, site);
    return promise.finally(() => isOpen = false);
  };
  return {
    operation: (verb, resource, promise) =>
      follow(`wait to ${verb} ${names.of(resource)}`, promise),
    task(name, run) {
      const site = new CallSite();
      return () => follow(`running task${name && ` ${name}`}`, run(), site);
    },
  };
}

/**
 * Watches for the tasks, timers, listeners, sockets, processes, workers and file watchers that are made from now on. At the end of its
 * `await using` block it throws if any is left. It wraps globals, so tests that use it must not run at
 * the same time as others.
 *
 * A resource on which `unref()` was called is not a leak, and neither is an idle connection of
 * `fetch()`. A pending `fetch()`, a read of standard input, `watch()` of `node:fs/promises` and a
 * `MessagePort` with `onmessage` are not detected.
 *
 * @throws {LeakError} At the end of the block.
 *
 * @example
 * ```ts
 * import { leaks } from "@groundwork/std/rpc/concurrency";
 * import { assertEquals } from "@std/assert";
 *
 * await using check = leaks();
 * const timer = setInterval(() => {}, 500);
 * assertEquals(check.list()[0]?.description, "interval of 500 ms");
 * clearInterval(timer);
 * ```
 */
export function leaks(options: LeaksOptions = {}): LeakCheck {
  const { ignore } = checkOptions("leaks()", options, {
    ignore: { expected: "a regular expression", test: (value) => value instanceof RegExp },
  });
  let tracked: (Omit<Leak, "site"> & { site: CallSite; isOpen(): boolean })[] = [];
  let sweepAt = FIRST_SWEEP;
  const track: Track = (kind, description, isOpen, site = new CallSite()) => {
    if (tracked.push({ kind, description, site, isOpen: () => isOpen(site) }) < sweepAt) return;
    // A socket that is still being opened does not look open yet.
    tracked = tracked.filter(({ kind, isOpen }) => kind === "socket" || isOpen());
    sweepAt = FIRST_SWEEP + 2 * tracked.length;
  };
  const undo = new DisposableStack();
  const observer = taskObserver(track);
  observers.push(observer);
  undo.defer(() => observers.splice(observers.indexOf(observer), 1));
  for (const install of [trackTimers, trackListeners, trackSockets, trackHandles]) {
    install(undo, track);
  }

  const list = () =>
    tracked.filter(({ isOpen }) => isOpen())
      .map(({ kind, description, site }) => ({ kind, description, site: String(site) }))
      .filter(({ description, site }) => !ignore || `${description} ${site}`.search(ignore) < 0);
  return {
    list,
    async [Symbol.asyncDispose]() {
      for (let round = 0; round < UNWIND_ROUNDS; round++) await new Promise<void>(microtask);
      const left = list();
      undo.dispose();
      if (left.length > 0) throw new LeakError(left);
    },
  };
}
