/** Deno's `fetch()` has the system's text, but no code. */
const REFUSED = /\bECONNREFUSED\b|\bconnection ?refused\b/i;
const MAX_CAUSES = 4;

/** Tells whether `fetch()` has failed because nothing listens, so that no request has left. */
export function isRefused(error: unknown): boolean {
  for (let depth = 0; depth < MAX_CAUSES && typeof error === "object" && error !== null; depth++) {
    const { code, message, cause } = error as Error & { code?: unknown };
    if (REFUSED.test(`${code} ${message}`)) return true;
    error = cause;
  }
  return false;
}
