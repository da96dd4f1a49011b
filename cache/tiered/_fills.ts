import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { callerClock, type Timer } from "../../_internal/time.ts";
import { PATIENCE_MS } from "../engine/flights.ts";

interface KeyFills {
  running: number;
  readonly waitingWrites: (() => void)[];
  timer?: Timer;
}

/**
 * The loaded values that are on their way to a store. It is too late to revoke their leases, so a
 * write of the same key waits until they have arrived.
 */
export class Fills {
  readonly #byKey = new Map<unknown, KeyFills>();

  /** Runs the store's write of a loaded value. */
  async run(key: unknown, fill: () => unknown): Promise<void> {
    const fills = getOrInsert(this.#byKey, key, () => ({ running: 0, waitingWrites: [] }));
    fills.running++;
    try {
      await fill();
    } finally {
      if (--fills.running === 0) this.#release(key, fills);
    }
  }

  /** Starts a write once the key has no fill. Writes start in the order of their calls. */
  after(key: unknown, write: () => Promise<void>): Promise<void> {
    const fills = this.#byKey.get(key);
    if (fills === undefined) return write();

    // A fill that never settles must not block its key for good.
    fills.timer ??= callerClock.after(PATIENCE_MS, () => this.#release(key, fills));
    return new Promise((resolve) => fills.waitingWrites.push(() => resolve(write())));
  }

  /** Resolves when the fills that are on their way now have arrived. */
  afterAll(): Promise<unknown> {
    return Promise.all(
      [...this.#byKey.keys()].map((key) => this.after(key, () => Promise.resolve())),
    );
  }

  #release(key: unknown, fills: KeyFills): void {
    if (this.#byKey.get(key) !== fills) return;

    this.#byKey.delete(key);
    fills.timer?.cancel();
    for (const start of fills.waitingWrites) start();
  }
}
