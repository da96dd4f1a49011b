/**
 * Keeps the stores of every `AsyncLocalStorage` with the caller that they belong to. Code that
 * calls users' callbacks from a shared loop, such as a connection's, would otherwise run them in
 * the context of whoever last woke that loop.
 */
import type { AsyncResource } from "node:async_hooks";
import { builtIn } from "./built_in.ts";
import { isDeno, isWorkerd } from "./runtime.ts";

/** The stores of every `AsyncLocalStorage` at one moment. */
export interface AsyncContext {
  /** Calls `work` with these stores. Its `enterWith()` reaches no caller and no later run. */
  run<Result>(work: () => Result): Result;
}

const RESOURCE_TYPE = "groundwork";
const NO_CONTEXT: AsyncContext = { run: (work) => work() };

/** `null` if the runtime has no contexts to restore. */
let Resource: typeof AsyncResource | null | undefined;
/** Node.js before 24, or with a flag, keeps the store of `enterWith()` on the running resource. */
let isResourceMutable = false;

/** On Node.js, `AsyncLocalStorage.snapshot()` takes 50 times as long as a resource. */
class CapturedContext implements AsyncContext {
  readonly #resource = new Resource!(RESOURCE_TYPE);

  run<Result>(work: () => Result): Result {
    if (!isResourceMutable) return this.#resource.runInAsyncScope(work);
    return this.#resource.runInAsyncScope(() => new Resource!(RESOURCE_TYPE).runInAsyncScope(work));
  }
}

/**
 * Returns the caller's context. In browsers there is none, and workerd throws if one request enters
 * another's, so on both `run()` only calls its function.
 */
export function captureContext(): AsyncContext {
  if (Resource === undefined) {
    Resource = isWorkerd() ? null : builtIn("node:async_hooks")?.AsyncResource ?? null;
    isResourceMutable = !isDeno();
  }
  return Resource === null ? NO_CONTEXT : new CapturedContext();
}

/** Returns a function that calls `callback` in the present context, whoever calls it. */
export function bindContext<Args extends unknown[], Result>(
  callback: (...args: Args) => Result,
): (...args: Args) => Result {
  const context = captureContext();
  return (...args) => context.run(() => callback(...args));
}
