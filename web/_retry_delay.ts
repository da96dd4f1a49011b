const FIRST_DELAY_MS = 500;
const MAX_DELAY_MS = 60_000;

/**
 * The pause after failed attempt number `attempt` (from 0), a minute at most: what `Retry-After` asks
 * for (RFC 9110, section 10.2.3), or else exponential backoff with jitter.
 */
export function retryDelayMs(attempt: number, retryAfter?: string | null): number {
  const field = retryAfter ?? "";
  const askedMs = /^\d+$/.test(field) ? Number(field) * 1_000 : Date.parse(field) - Date.now();
  const backoffMs = FIRST_DELAY_MS * 2 ** attempt * (0.5 + Math.random() / 2);
  return Math.min(askedMs >= 0 ? askedMs : backoffMs, MAX_DELAY_MS);
}
