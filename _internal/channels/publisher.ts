import { checkValue, integer } from "../options.ts";
import type { ChannelBackend } from "./types.ts";

/** A replica that falls further behind than the history has a gap, so it must cover a burst. */
const DEFAULT_HISTORY = 1_000;

/** The rule of the option `backend`. */
export const BACKEND = {
  expected: "a ChannelBackend",
  test: (value: unknown): boolean =>
    ["publish", "subscribe"].every((name) => typeof Object(value)[name] === "function"),
};

/** Publishes for a caller that may or may not wait for the outcome. */
export class Publisher {
  readonly backend: ChannelBackend;
  readonly #history: number;
  readonly #pending = new Set<Promise<void>>();

  constructor(owner: string, backend: ChannelBackend, history: number = DEFAULT_HISTORY) {
    this.backend = backend;
    this.#history = checkValue(owner, "history", history, integer(1));
  }

  publish(channel: string, payload: string): void {
    const stored = this.backend.publish(channel, payload, this.#history);
    // The backend reports a failure itself, and tells the subscribers of the gap.
    const forget = () => this.#pending.delete(stored);
    this.#pending.add(stored);
    stored.then(forget, forget);
  }

  /** Waits for the messages that are on their way, and rejects if one of them fails. */
  async flush(): Promise<void> {
    await Promise.all(this.#pending);
  }
}
