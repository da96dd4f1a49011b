import { pickByKey, pickInTurn } from "../_internal/balance/strategies.ts";
import type { Endpoint } from "./endpoint.ts";

/**
 * An endpoint that a policy may choose, with its current load.
 *
 * @category Balancing and discovery
 */
export interface Candidate {
  /** The endpoint. */
  readonly endpoint: Endpoint;
  /** The number of calls in progress there. */
  readonly active: number;
  /**
   * Whether this method has thrown there five times in a row, while it gave five results in a row
   * elsewhere. It is false again for a trial call, after 1 s or 50 calls.
   */
  readonly failing?: boolean;
}

/**
 * The details of a call that a policy can use.
 *
 * @category Balancing and discovery
 */
export interface PickContext {
  /** Calls with the same key go to the same endpoint, if the policy uses keys. */
  readonly key?: string;
}

/**
 * Chooses where a call goes. There is always at least one candidate, and their order stays the same
 * while the endpoints do. A policy keeps state: make one for each client.
 *
 * @category Balancing and discovery
 */
export type BalancePolicy = <C extends Candidate>(
  candidates: readonly C[],
  context: PickContext,
) => C;

/**
 * A source of random numbers from 0 up to 1, like `Math.random`.
 *
 * @category Balancing and discovery
 */
export type Random = () => number;

/**
 * Chooses an endpoint uniformly at random.
 *
 * @see {@linkcode roundRobin} for an example.
 *
 * @category Balancing and discovery
 */
export function random(next: Random = Math.random): BalancePolicy {
  return (candidates) => candidates[Math.floor(next() * candidates.length)]!;
}

/**
 * Chooses the endpoints in turn. Each client starts at a random one, so that they do not all call
 * the same one first.
 *
 * @example
 * ```ts
 * import {
 *   type BalancePolicy,
 *   consistentHash,
 *   leastLoaded,
 *   powerOfTwo,
 *   random,
 *   roundRobin,
 *   weighted,
 *   zoneAware,
 * } from "@groundwork/std/rpc";
 * import { assert, assertEquals } from "@std/assert";
 *
 * const near = { endpoint: { url: "tcp://a:4000", zone: "eu" }, active: 5 };
 * const idle = { endpoint: { url: "tcp://b:4000", zone: "us" }, active: 0 };
 * // A `BalancedClient` takes a policy as its option `policy`, and calls it like this.
 * const pick = (policy: BalancePolicy) => policy([near, idle], { key: "ada" });
 *
 * const inTurn = roundRobin();
 * assert(pick(inTurn) !== pick(inTurn));
 * assertEquals(pick(weighted()), near);
 * assertEquals(pick(leastLoaded()), idle);
 * assertEquals(pick(powerOfTwo()), idle);
 * assertEquals(pick(consistentHash()), pick(consistentHash()));
 * assertEquals(pick(zoneAware("eu", random())), near);
 * ```
 *
 * @category Balancing and discovery
 */
export function roundRobin(next: Random = Math.random): BalancePolicy {
  let turn = Math.floor(next() * 0x1_0000);
  return (candidates) => candidates[turn++ % candidates.length]!;
}

/**
 * Chooses the endpoints in turn by their weights, evenly interleaved: weights of 5, 1 and 1 give
 * `a a b a c a a`, as in nginx.
 *
 * @see {@linkcode roundRobin} for an example.
 *
 * @category Balancing and discovery
 */
export function weighted(): BalancePolicy {
  let credits = new Map<string, number>();
  return (candidates) => {
    const takers = candidates.map((candidate) => {
      const { url, weight = 1 } = candidate.endpoint;
      return { candidate, url, weight, credit: credits.get(url) ?? 0 };
    });
    const { candidate } = pickInTurn(takers);
    credits = new Map(takers.map(({ url, credit }) => [url, credit]));
    return candidate;
  };
}

/**
 * Chooses the endpoint with the fewest calls for its weight, and breaks ties at random. Endpoints
 * that are `failing` come last.
 *
 * @see {@linkcode roundRobin} for an example.
 *
 * @category Balancing and discovery
 */
export function leastLoaded(next: Random = Math.random): BalancePolicy {
  return (candidates) => {
    const start = Math.floor(next() * candidates.length);
    let best = candidates[start]!;
    for (let i = 1; i < candidates.length; i++) {
      const candidate = candidates[(start + i) % candidates.length]!;
      if (isBetter(candidate, best)) best = candidate;
    }
    return best;
  };
}

/**
 * Chooses the less loaded of two random endpoints. That is nearly as even as comparing all of them,
 * and keeps clients from rushing to the same one. An endpoint that is `failing` loses to any other.
 *
 * @see {@linkcode roundRobin} for an example.
 *
 * @category Balancing and discovery
 */
export function powerOfTwo(next: Random = Math.random): BalancePolicy {
  return (candidates) => {
    const first = Math.floor(next() * candidates.length);
    if (candidates.length === 1) return candidates[first]!;
    const second = (first + 1 + Math.floor(next() * (candidates.length - 1))) % candidates.length;
    const [a, b] = [candidates[first]!, candidates[second]!];
    return isBetter(b, a) ? b : a;
  };
}

/** An endpoint that fails at once always looks idle, so its load counts only among its like. */
function isBetter(candidate: Candidate, other: Candidate): boolean {
  const isFailing = candidate.failing === true;
  const takeCalls = candidate.endpoint.weight !== 0 && other.endpoint.weight !== 0;
  if (takeCalls && isFailing !== (other.failing === true)) return !isFailing;
  return load(candidate) < load(other);
}

function load({ active, endpoint: { weight = 1 } }: Candidate): number {
  return (active + 1) / weight;
}

/**
 * Chooses the same endpoint for the same key. When an endpoint is added or removed, only its own
 * keys move (rendezvous hashing, Thaler and Ravishankar 1998). Calls without a key go to a random
 * endpoint.
 *
 * @see {@linkcode roundRobin} for an example.
 *
 * @category Balancing and discovery
 */
export function consistentHash(next: Random = Math.random): BalancePolicy {
  const anywhere = random(next);
  return (candidates, context) => {
    if (context.key === undefined) return anywhere(candidates, context);
    return pickByKey(candidates, context.key, urlOf, weightOf);
  };
}

const urlOf = ({ endpoint }: Candidate) => endpoint.url;
const weightOf = ({ endpoint }: Candidate) => endpoint.weight ?? 1;

/**
 * Stays in its own zone while enough endpoints of it are left, and lets another policy choose among them.
 *
 * @param zone The caller's zone.
 * @param policy Chooses within the zone, or among all.
 * @param least The minimum number of endpoints that keeps calls within the zone.
 *
 * @see {@linkcode roundRobin} for an example.
 *
 * @category Balancing and discovery
 */
export function zoneAware(zone: string, policy: BalancePolicy, least = 1): BalancePolicy {
  return (candidates, context) => {
    const near = candidates.filter((candidate) => candidate.endpoint.zone === zone);
    return policy(near.length >= least && near.length > 0 ? near : candidates, context);
  };
}
