/** A seeded world for the models of the caches: every delay is a gate that the model opens, fails or leaves shut. */
import { Random } from "../../_internal/random.ts";
import { immediate } from "../../_internal/time.ts";

interface Gate {
  readonly what: string;
  readonly open: () => void;
  readonly fail: (error: Error) => void;
}

/** A call that the model has made. */
export interface Call {
  readonly what: string;
  readonly controller: AbortController;
  isOver: boolean;
}

/** The error of everything that the model makes fail. */
export class InjectedError extends Error {}

export class World {
  readonly random: Random;
  /** The calls so far. */
  readonly calls: Call[] = [];
  /** The ways in which delays have ended so far. */
  readonly fates = new Set<string>();
  /** Whether delays are over: each new gate is open. */
  isHealthy = false;
  readonly #seed: number;
  readonly #gates: Gate[] = [];
  readonly #work = new Set<Promise<unknown>>();
  readonly #history: string[] = [];
  readonly #faults: string[] = [];

  constructor(seed: number) {
    this.#seed = seed;
    this.random = new Random(seed);
  }

  note(event: string): void {
    this.#history.push(event);
  }

  /** Notes a broken promise, which fails the case at its next step. */
  expect(isKept: boolean, promise: string): void {
    if (!isKept) this.#faults.push(promise);
  }

  /** Waits until the model lets it pass, or the signal aborts. */
  delay(what: string, signal?: AbortSignal): Promise<void> {
    if (this.isHealthy) return Promise.resolve();
    return new Promise((open, fail) => {
      this.#gates.push({ what, open, fail });
      signal?.addEventListener("abort", () => fail(signal.reason));
    });
  }

  /** Makes `settle()` wait for real work, such as a command to a server. */
  track<Result>(work: Promise<Result>): Promise<Result> {
    this.#work.add(work);
    return work.finally(() => this.#work.delete(work));
  }

  /** Makes a call without waiting for it. It may fail only by the model's doing, which `isInjected` can tell from its error. */
  start(
    what: string,
    run: (signal: AbortSignal) => Promise<unknown>,
    isInjected = (error: unknown) => error instanceof InjectedError,
  ): Call {
    const call = { what, controller: new AbortController(), isOver: false };
    this.note(what);
    this.calls.push(call);
    run(call.controller.signal)
      .catch((error) => this.expect(isInjected(error), `${what} throws ${error}`))
      .finally(() => call.isOver = true);
    return call;
  }

  /**
   * Ends one delay: most pass, and some fail. A delay whose name matches `stalls` may also never end, or with the
   * chance `slowness` go on for now.
   */
  advance(stalls: RegExp, slowness = 0): void {
    const [gate] = this.#gates.splice(this.random.below(this.#gates.length), 1);
    if (gate === undefined) return;
    if (stalls.test(gate.what) && this.random.chance(slowness)) return void this.#gates.push(gate);

    const isStalled = stalls.test(gate.what) && this.random.chance(0.2);
    const fate = isStalled ? "stalls" : this.random.chance(0.1) ? "fails" : "passes";
    this.fates.add(fate);
    this.note(`${gate.what} ${fate}`);
    if (fate === "passes") gate.open();
    else if (fate === "fails") gate.fail(new InjectedError(gate.what));
  }

  /** Lets a call time out. */
  abort(call: Call): void {
    if (!call.isOver) this.note(`${call.what} times out`);
    call.controller.abort(new InjectedError("timeout"));
  }

  /** Opens all gates but those that have stalled. */
  heal(): void {
    this.note("all is healthy");
    this.isHealthy = true;
    for (const gate of this.#gates.splice(0)) gate.open();
  }

  /** Runs all that can run, and throws if a promise is broken. */
  async settle(): Promise<void> {
    do {
      await Promise.allSettled(this.#work);
      await new Promise<void>(immediate);
    } while (this.#work.size > 0);

    if (this.#faults.length === 0) return;
    throw new Error(`Seed ${this.#seed}: ${this.#faults[0]}, after\n${this.#history.join("\n")}`);
  }
}

/** The source of the values. Each is its key and a version, which rises with each change. */
export class Origin {
  readonly #versions = new Map<string, number>();
  /** The newest version whose write or removal has returned. */
  readonly #floors = new Map<string, number>();

  read(key: string): { key: string; version: number } {
    return { key, version: this.#versions.get(key) ?? 0 };
  }

  change(key: string): number {
    const version = this.read(key).version + 1;
    this.#versions.set(key, version);
    return version;
  }

  /** Notes that the caches have been told of a version, so that no later read may return an older one. */
  announce(key: string, version: number): void {
    this.#floors.set(key, Math.max(version, this.floorOf(key)));
  }

  floorOf(key: string): number {
    return this.#floors.get(key) ?? 0;
  }
}
