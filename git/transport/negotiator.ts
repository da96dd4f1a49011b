/**
 * The choice of the `have` lines of a fetch (gitprotocol-pack, "Packfile Negotiation").
 *
 * @module
 */
import { AncestryWalk, commitLinks } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import type { ObjectStore } from "../objects/object_store.ts";

/**
 * How commits are chosen (`fetch.negotiationAlgorithm`).
 *
 * @category Remotes
 */
export type NegotiationAlgorithm = "consecutive" | "skipping" | "noop";

/** Whether an algorithm offers a commit that lies `distance` commits below a tip. */
const OFFERS: Record<NegotiationAlgorithm, (distance: number, isRoot: boolean) => boolean> = {
  consecutive: () => true,
  // Powers of two: what is fetched needlessly is at most as long as what only we have.
  skipping: (distance, isRoot) => isRoot || (distance & (distance - 1)) === 0,
  noop: () => false,
};

const OURS = 1n;
/** The other side can tell from another `have` line that we have the commit. */
const IMPLIED = 2n;

/** Offers our commits, newest first, until the rest lies below commits that both sides have. */
export class Negotiator {
  readonly #store: ObjectStore;
  readonly #offers: typeof OFFERS[NegotiationAlgorithm];
  readonly #walk: AncestryWalk;
  readonly #distances = new Map<ObjectId, number>();
  /** Acknowledged commits and their parents. */
  readonly #confirmed = new Set<ObjectId>();

  constructor(store: ObjectStore, algorithm: NegotiationAlgorithm = "consecutive") {
    this.#store = store;
    this.#offers = OFFERS[algorithm];
    this.#walk = new AncestryWalk(store, IMPLIED, { skipsMissing: () => true });
  }

  /** Adds a commit to start from. */
  startFrom(id: ObjectId): void {
    this.#distances.set(id, 0);
    this.#walk.mark(id, OURS);
  }

  /** Adds a commit that a ref of the other side names. It is offered, but not its ancestors. */
  offerAlone(id: ObjectId): void {
    this.startFrom(id);
    for (const parent of commitLinks(this.#store, id).parents) this.#walk.mark(parent, IMPLIED);
  }

  /** Notes that the other side has a commit. Returns false if that is news. */
  acknowledge(id: ObjectId): boolean {
    // An answer about a commit that we never offered tells nothing.
    if (!this.#distances.has(id)) return true;

    const wasConfirmed = this.#confirmed.has(id);
    for (const common of [id, ...commitLinks(this.#store, id).parents]) {
      this.#confirmed.add(common);
      this.#walk.mark(common, IMPLIED);
    }
    return wasConfirmed;
  }

  /** Returns the next commit to offer. */
  next(): ObjectId | undefined {
    while (!this.#walk.isSettled) {
      const id = this.#walk.step()!;
      if (this.#walk.marksOf(id) !== OURS) continue;

      const distance = this.#distances.get(id)!;
      const { parents } = commitLinks(this.#store, id);
      for (const parent of parents) {
        if (!this.#distances.has(parent)) this.#distances.set(parent, distance + 1);
      }
      if (this.#offers(distance, parents.length === 0)) return id;
    }
    return undefined;
  }
}
