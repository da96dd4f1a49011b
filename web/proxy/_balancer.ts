/** The ways to choose among upstreams, each in O(upstreams) at most. */
import type { BalanceStrategy } from "./options.ts";

/** An upstream as a strategy sees it. */
export interface Candidate {
  /** The same in every process, and no hint at the address. */
  readonly id: string;
  readonly weight: number;
  readonly active: number;
  /** Its claim to the next turn; belongs to round robin. */
  credit: number;
}

/** Chooses from a list that is not empty. The key is the request's hash key or sticky cookie. */
type Strategy = <Each extends Candidate>(candidates: readonly Each[], key?: string) => Each;

/** Smooth weighted round robin: weights 2 and 1 give a b a, not a a b. */
const roundRobin: Strategy = (candidates) => {
  let best = candidates[0]!;
  let total = 0;
  for (const each of candidates) {
    total += each.weight;
    each.credit += each.weight;
    if (each.credit > best.credit) best = each;
  }
  best.credit -= total;
  return best;
};

function loadOf({ active, weight }: Candidate): number {
  return active / weight;
}

const leastConnections: Strategy = (candidates) => {
  const least = Math.min(...candidates.map(loadOf));
  return roundRobin(candidates.filter((each) => loadOf(each) === least));
};

const weightedRandom: Strategy = (candidates) => {
  let left = Math.random() * candidates.reduce((sum, { weight }) => sum + weight, 0);
  return candidates.find(({ weight }) => (left -= weight) < 0) ?? candidates[0]!;
};

const powerOfTwo: Strategy = (candidates) => {
  const first = weightedRandom(candidates);
  if (candidates.length === 1) return first;
  const second = weightedRandom(candidates.filter((each) => each !== first));
  return loadOf(second) < loadOf(first) ? second : first;
};

/** Weighted rendezvous hashing: when an upstream leaves only its keys move, and there is no ring. */
const consistentHash: Strategy = (candidates, key) => {
  if (key === undefined) return roundRobin(candidates);
  const seed = hash(key, 0x811c9dc5);
  const scores = candidates.map(({ id, weight }) =>
    -weight / Math.log((hash(id, seed) + 0.5) / 2 ** 32)
  );
  return candidates[scores.indexOf(Math.max(...scores))]!;
};

/** FNV-1a with the finalizer of MurmurHash3. */
function hash(text: string, seed: number): number {
  let value = seed;
  for (let at = 0; at < text.length; at++) {
    value = Math.imul(value ^ text.charCodeAt(at), 0x01000193);
  }
  value = Math.imul(value ^ value >>> 16, 0x85ebca6b);
  value = Math.imul(value ^ value >>> 13, 0xc2b2ae35);
  return (value ^ value >>> 16) >>> 0;
}

export const STRATEGIES: Readonly<Record<BalanceStrategy, Strategy>> = {
  "round-robin": roundRobin,
  "weighted": roundRobin,
  "least-connections": leastConnections,
  "power-of-two": powerOfTwo,
  "consistent-hash": consistentHash,
  "sticky": (candidates, key) => candidates.find(({ id }) => id === key) ?? roundRobin(candidates),
};
