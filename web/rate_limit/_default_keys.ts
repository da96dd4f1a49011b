/** Refuses limiters that would share their quotas by accident. */

/** The client or the memory behind a store, which several stores may wrap. */
export const backings: WeakMap<object, object> = /* @__PURE__ */ new WeakMap();

const claims = /* @__PURE__ */ new WeakMap<object, Set<string>>();

/**
 * Reserves the keys of an algorithm and its numbers for a limiter without a prefix.
 *
 * @throws {TypeError} If another limiter has them.
 */
export function claimDefaultKeys(store: object, algorithmId: string): void {
  const backing = backings.get(store) ?? store;
  const claimed = claims.get(backing) ?? new Set();
  if (claimed.has(algorithmId)) {
    throw new TypeError(
      "Cannot make a second SharedRateLimiter with the same numbers on one store without a " +
        'prefix: they would share their quotas. Give it its own, such as { prefix: "login:" }. ' +
        "To share on purpose, or to make the limiter anew for each request or test, pass " +
        '{ prefix: "rate:" }, which keeps the existing keys',
    );
  }
  claims.set(backing, claimed.add(algorithmId));
}
