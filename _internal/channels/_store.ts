import { backoffMs } from "../backoff.ts";
import { sleep } from "../time.ts";
import type { ChannelLog } from "./channel_log.ts";

const BACKOFF = { baseMs: 50, maxMs: 1_000, jitter: 0.5 };

/** A backend as its feeds and outboxes see it. */
export interface Store {
  readonly log: ChannelLog;
  /** Aborts when the backend begins to close. */
  readonly closing: AbortSignal;
  onFailure(error: unknown): void;
  onSuccess(): void;
}

/** Waits before another attempt, unless the backend closes. */
export function pause(store: Store, attempt: number): Promise<void> {
  return sleep(backoffMs(attempt, BACKOFF), { signal: store.closing });
}
