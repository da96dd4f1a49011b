import { sleep, systemClock } from "../../_internal/time.ts";
import { outsideTrace } from "../../_internal/trace/tracer.ts";
import type { Endpoint, Resolver } from "../endpoint.ts";
import { staticResolver } from "../resolvers.ts";

/** The shortest time between two requests to a resolver after failures. */
const REFRESH_PAUSE_MS = 1_000;

/** Follows a resolver on behalf of a balancer. While the resolver fails, the last list stays. */
export class Resolution {
  readonly #resolver: Resolver;
  readonly #signal: AbortSignal;
  readonly #onChange: (endpoints: readonly Endpoint[]) => void;
  #refreshedMs = -Infinity;
  #refreshing = false;
  /** Resolves when the signal has aborted and the resolver is no longer watched. */
  finished: Promise<void> = Promise.resolve();

  constructor(
    source: Resolver | readonly (string | Endpoint)[],
    signal: AbortSignal,
    onChange: (endpoints: readonly Endpoint[]) => void,
  ) {
    this.#resolver = "resolve" in source ? source : staticResolver(source);
    this.#signal = signal;
    this.#onChange = (endpoints) => {
      if (!signal.aborted) onChange(endpoints);
    };
  }

  /** Fetches the first list, or throws what the resolver throws; then follows its changes. */
  async start(refreshMs = 30_000): Promise<void> {
    this.#onChange(await this.#resolver.resolve(this.#signal));
    this.finished = outsideTrace(() => this.#watch(refreshMs));
  }

  /** Asks the resolver again, once a second at most; never rejects. */
  async refresh(): Promise<void> {
    if (systemClock.monotonic() - this.#refreshedMs > REFRESH_PAUSE_MS) await this.#resolve();
  }

  async #resolve(): Promise<void> {
    if (this.#refreshing || this.#signal.aborted) return;
    this.#refreshing = true;
    this.#refreshedMs = systemClock.monotonic();
    try {
      this.#onChange(await this.#resolver.resolve(this.#signal));
    } catch {
      // The last list is better than none.
    } finally {
      this.#refreshing = false;
    }
  }

  async #watch(refreshMs: number): Promise<void> {
    const signal = this.#signal;
    while (!signal.aborted) {
      try {
        for await (const endpoints of this.#resolver.watch?.(signal) ?? []) {
          if (signal.aborted) return;
          this.#onChange(endpoints);
        }
        await sleep(refreshMs, { signal });
      } catch {
        await sleep(REFRESH_PAUSE_MS, { signal });
      }
      await this.#resolve();
    }
  }
}
