/**
 * Keeps the stores of every `AsyncLocalStorage` with the caller that they belong to. Code that
 * calls users' callbacks from a shared loop, such as a connection's, would otherwise run them in
 * the context of whoever last woke that loop.
 */
import type { AsyncResource } from "node:async_hooks";
import { builtIn } from "./built_in.ts";
import { isWorkerd } from "./runtime.ts";

/** The stores of every `AsyncLocalStorage` at one moment. */
export interface AsyncContext {
  /** Calls `work` with these stores. Its `enterWith()` reaches no caller and no later run. */
  run<Result>(work: () => Result): Result;
}

const RESOURCE_TYPE = "groundwork";
const NO_CONTEXT: AsyncContext = { run: (work) => work() };

/** Deno's access to the value that V8 carries across `await`. */
interface DenoCore {
  getAsyncContext(): unknown;
  setAsyncContext(frame: unknown): void;
}

/** Deno's `AsyncResource` adds over a microsecond to these calls. */
class FrameContext implements AsyncContext {
  readonly #core: DenoCore;
  readonly #frame: unknown;

  constructor(core: DenoCore, frame: unknown) {
    this.#core = core;
    this.#frame = frame;
  }

  run<Result>(work: () => Result): Result {
    const outer = this.#core.getAsyncContext();
    this.#core.setAsyncContext(this.#frame);
    try {
      return work();
    } finally {
      this.#core.setAsyncContext(outer);
    }
  }
}

/** On Node.js, `AsyncLocalStorage.snapshot()` takes 50 times as long as a resource. */
class ResourceContext implements AsyncContext {
  readonly #Resource: typeof AsyncResource;
  readonly #resource: AsyncResource;

  constructor(Resource: typeof AsyncResource) {
    this.#Resource = Resource;
    this.#resource = new Resource(RESOURCE_TYPE);
  }

  run<Result>(work: () => Result): Result {
    // Before Node.js 24, `enterWith()` writes into the running resource, so each run gets its own.
    const runApart = () => new this.#Resource(RESOURCE_TYPE).runInAsyncScope(work);
    return this.#resource.runInAsyncScope(runApart);
  }
}

let capture: (() => AsyncContext) | undefined;

function denoCore(): DenoCore | undefined {
  const deno = globalThis.Deno;
  const core = deno && Reflect.get(deno, Reflect.get(deno, "internal"))?.core;
  return core?.getAsyncContext && core.setAsyncContext ? core : undefined;
}

function chooseCapture(): () => AsyncContext {
  const core = denoCore();
  if (core !== undefined) return () => new FrameContext(core, core.getAsyncContext());

  const Resource = isWorkerd() ? undefined : builtIn("node:async_hooks")?.AsyncResource;
  return Resource === undefined ? () => NO_CONTEXT : () => new ResourceContext(Resource);
}

/**
 * Returns the caller's context. In browsers there is none, and workerd throws if one request enters
 * another's, so on both `run()` only calls its function.
 */
export function captureContext(): AsyncContext {
  return (capture ??= chooseCapture())();
}

/** Returns a function that calls `callback` in the present context, whoever calls it. */
export function bindContext<Args extends unknown[], Result>(
  callback: (...args: Args) => Result,
): (...args: Args) => Result {
  const context = captureContext();
  return (...args) => context.run(() => callback(...args));
}

/** Returns a controller whose listeners run in the present context, whoever aborts it. */
export function boundAbortController(): AbortController {
  const controller = new AbortController();
  return { signal: controller.signal, abort: bindContext((reason) => controller.abort(reason)) };
}

/**
 * Runs an `import()` that may happen during a request. Deno leaves the context of a module's first
 * importer on the event loop, where every later request of `Deno.serve()` would start in it.
 */
export function importOutsideContext<Module>(load: () => Promise<Module>): Promise<Module> {
  const core = denoCore();
  return core === undefined ? load() : new FrameContext(core, undefined).run(load);
}
