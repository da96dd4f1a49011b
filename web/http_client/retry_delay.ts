import { backoffMs } from "../../_internal/backoff.ts";
import { systemClock } from "../../_internal/time.ts";

const BACKOFF = { baseMs: 500, maxMs: 60_000, jitter: 0.5 };

/**
 * The pause after failed attempt number `attempt` (from 0), a minute at most: what `Retry-After` asks
 * for (RFC 9110, section 10.2.3), or else exponential backoff with jitter.
 */
export function retryDelayMs(attempt: number, retryAfter?: string | null): number {
  const field = retryAfter ?? "";
  const askedMs = /^\d+$/.test(field)
    ? Number(field) * 1_000
    : Date.parse(field) - systemClock.now();
  return askedMs >= 0 ? Math.min(askedMs, BACKOFF.maxMs) : backoffMs(attempt, BACKOFF);
}
