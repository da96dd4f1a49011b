/** The scheduler's decisions, as functions of what it knows. They change nothing. */
import type { Catalog, RegionView, StoreView } from "./_catalog.ts";
import type { Rule } from "./_protocol.ts";
import { mayHold, mayLead } from "./violations.ts";

const MOVES_PER_STORE = 2;
/** Stores whose weights differ by less than this share count as even. */
const TOLERANCE = 0.05;
/** How many regions of a store are looked at for one move. */
const CANDIDATES = 64;

/** A plan for a region: a replica more, one less, another leader, or several of these. */
export interface Move {
  readonly region: RegionView;
  readonly add?: number | undefined;
  readonly remove?: number | undefined;
  readonly leader?: number | undefined;
}

function isUsable(store: StoreView, rule: Rule): boolean {
  return store.liveness !== "dead" && !store.isLeaving && !store.isFull &&
    mayHold(store.place, rule);
}

function isOpen(store: StoreView, rule: Rule): boolean {
  return store.liveness === "up" && isUsable(store, rule);
}

/** How badly a set of stores fits a rule: no home for the leader, then shared regions, then zones. */
function costOf(stores: readonly StoreView[], rule: Rule): number {
  let cost = stores.some((store) => mayLead(store.place, rule)) ? 0 : 1e6;
  for (const [i, { place }] of stores.entries()) {
    for (let j = 0; j < i; j++) {
      const other = stores[j]!.place;
      if (other.region === place.region) cost += other.zone === place.zone ? 1_001 : 1_000;
    }
  }
  return cost;
}

/** Returns the item with the least rank; the parts of a rank count in their order. */
function least<Item>(items: Iterable<Item>, rank: (item: Item) => number[]): Item | undefined {
  let best: [Item, number[]] | undefined;
  for (const item of items) {
    const ranks = rank(item);
    const differing = best?.[1].findIndex((value, i) => value !== ranks[i]) ?? -1;
    if (best === undefined || differing >= 0 && ranks[differing]! < best[1][differing]!) {
      best = [item, ranks];
    }
  }
  return best?.[0];
}

/** Returns the first key after all that have a prefix; empty if there is none. */
function afterPrefix(prefix: string): string {
  const stem = prefix.replace(/\xff+$/, "");
  return stem && stem.slice(0, -1) + String.fromCharCode(stem.charCodeAt(stem.length - 1) + 1);
}

export class Planner {
  readonly #catalog: Catalog;
  readonly #regionBytes: number;
  #rules: readonly Rule[] = [];
  /** The keys at which a region must start. */
  boundaries: ReadonlySet<string> = new Set();

  constructor(catalog: Catalog, regionBytes: number) {
    this.#catalog = catalog;
    this.#regionBytes = regionBytes;
  }

  setRules(rules: readonly Rule[], splitKeys: readonly string[]): void {
    this.#rules = rules.toSorted((a, b) => b.prefix.length - a.prefix.length);
    const edges = rules.flatMap(({ prefix }) => [prefix, afterPrefix(prefix)]);
    this.boundaries = new Set([...edges, ...splitKeys].filter((key) => key !== ""));
  }

  ruleFor({ report }: RegionView): Rule {
    return this.#rules.find(({ prefix }) => report.start.startsWith(prefix))!;
  }

  /** An empty region weighs something too, so that such regions spread by their number. */
  regionWeight({ report }: RegionView): number {
    return report.sizeBytes + this.#regionBytes / 64;
  }

  #weight(store: StoreView): number {
    return store.sizeBytes + store.regions.size * this.#regionBytes / 64 + store.comingWeight;
  }

  #stores(ids: readonly number[]): StoreView[] {
    return ids.map((id) => this.#catalog.stores.get(id)!);
  }

  #bestAddition(region: RegionView, kept: StoreView[], rule: Rule): StoreView | undefined {
    const open = [...this.#catalog.stores.values()]
      .filter((store) => isOpen(store, rule) && !region.voters.includes(store.place.id));
    return least(open, (store) => [costOf([...kept, store], rule), this.#weight(store)]);
  }

  /** Returns the follower that should lead in place of the leader. */
  successor(region: RegionView, rule: Rule): StoreView | undefined {
    const { leader, inSync } = region.report;
    const able = region.voters.filter((id) => id !== leader && inSync.includes(id));
    return least(this.#stores(able), (store) => [
      isOpen(store, rule) ? 0 : 1,
      mayLead(store.place, rule) ? 0 : 1,
      store.leaders + store.comingLeaders,
    ]);
  }

  /** Returns the next move that brings a region in line with its rule. */
  repair(region: RegionView, rule: Rule): Move | undefined {
    const voters = this.#stores(region.voters);
    const good = voters.filter((store) => isUsable(store, rule));
    const worst = least(
      voters.filter((store) => !good.includes(store)),
      (store) => [store.liveness === "dead" ? 0 : 1],
    )?.place.id;
    const leader = this.#catalog.stores.get(region.report.leader)!;
    const heir = this.successor(region, rule);
    const isMisplaced = heir && (!isUsable(leader, rule) ||
      !mayLead(leader.place, rule) && mayLead(heir.place, rule));
    if (isMisplaced && isOpen(heir, rule)) return { region, leader: heir.place.id };
    const [learner] = this.#stores(region.learners);
    if (learner !== undefined) {
      const isNeeded = isOpen(learner, rule) && good.length < rule.replicas;
      return isNeeded ? { region, add: learner.place.id } : { region, remove: learner.place.id };
    }
    const without = (store: StoreView) => good.filter((other) => other !== store);
    if (voters.length > rule.replicas) {
      const spare = least(good, (store) => [
        region.report.inSync.includes(store.place.id) ? 1 : 0,
        costOf(without(store), rule),
        -this.#weight(store),
      ]);
      if (good.length >= rule.replicas) return { region, remove: worst ?? spare!.place.id };
    }
    if (good.length < rule.replicas) {
      const add = this.#bestAddition(region, good, rule)?.place.id;
      const remove = voters.length >= rule.replicas ? worst : undefined;
      return add === undefined ? undefined : { region, add, remove };
    }
    const cost = costOf(good, rule);
    for (const store of good) {
      const better = this.#bestAddition(region, without(store), rule);
      if (better !== undefined && costOf([...without(store), better], rule) < cost) {
        return { region, add: better.place.id, remove: store.place.id };
      }
    }
    return undefined;
  }

  /** Tells whether the stores of a move have room for one more. */
  hasRoom({ add }: Move): boolean {
    return add === undefined || this.#catalog.stores.get(add)!.moves < MOVES_PER_STORE;
  }

  isHealthy(region: RegionView): boolean {
    const rule = this.ruleFor(region);
    return region.learners.length === 0 && region.report.merge === undefined &&
      region.voters.length <= rule.replicas &&
      this.#stores(region.voters)
        .every((store) => isOpen(store, rule) && region.report.inSync.includes(store.place.id));
  }

  #active(): StoreView[] {
    return [...this.#catalog.stores.values()]
      .filter((store) => store.liveness === "up" && !store.isLeaving && !store.isFull);
  }

  /** Returns a move of a replica from a heavy store to a light one. */
  balanceReplicas(isFree: (region: RegionView) => boolean): Move | undefined {
    const stores = this.#active().filter((store) => store.moves < MOVES_PER_STORE)
      .sort((a, b) => this.#weight(a) - this.#weight(b));
    for (const from of stores.toReversed()) {
      const gapTo = (to: StoreView) => this.#weight(from) - this.#weight(to);
      const targets = stores.filter((to) => gapTo(to) > TOLERANCE * this.#weight(from));
      if (targets.length === 0) break;
      let looked = 0;
      for (const region of from.regions) {
        // The gap must more than cover the region, or it would move back.
        const leastGap = 1.5 * this.regionWeight(region);
        if (gapTo(targets[0]!) <= leastGap || !isFree(region) || !this.isHealthy(region)) continue;
        const rule = this.ruleFor(region);
        const voters = this.#stores(region.voters);
        const kept = voters.filter((store) => store !== from);
        const fitting = targets.filter((to) => gapTo(to) > leastGap && !voters.includes(to));
        const to = fitting.find((to) =>
          isOpen(to, rule) && costOf([...kept, to], rule) <= costOf(voters, rule)
        );
        if (to !== undefined) return { region, add: to.place.id, remove: from.place.id };
        if (fitting.length > 0 && ++looked === CANDIDATES) break;
      }
    }
    return undefined;
  }

  /** Returns a transfer from a store that leads many regions to one that leads few. */
  balanceLeaders(isFree: (region: RegionView) => boolean): Move | undefined {
    const leadersOf = (store: StoreView) => store.leaders + store.comingLeaders;
    const stores = this.#active().sort((a, b) => leadersOf(b) - leadersOf(a));
    for (const from of stores) {
      const most = leadersOf(from) - Math.max(2, TOLERANCE * leadersOf(from));
      if (leadersOf(stores.at(-1)!) > most) break;
      for (const region of from.regions) {
        if (region.report.leader !== from.place.id || !isFree(region)) continue;
        const rule = this.ruleFor(region);
        const to = this.successor(region, rule);
        if (to === undefined || leadersOf(to) > most || !isOpen(to, rule)) continue;
        if (mayLead(to.place, rule) || !mayLead(from.place, rule)) {
          return { region, leader: to.place.id };
        }
      }
    }
    return undefined;
  }

  /** Returns two neighbours that are small enough to become one. */
  smallPair(isIdle: (region: RegionView) => boolean): [RegionView, RegionView] | undefined {
    const { items } = this.#catalog.regions;
    for (let i = 1; i < items.length; i++) {
      const [left, right] = [items[i - 1]!, items[i]!];
      if (left.report.sizeBytes + right.report.sizeBytes >= this.#regionBytes / 4) continue;
      if (left.report.end !== right.report.start || this.boundaries.has(left.report.end)) continue;
      if (left.voters.length !== right.voters.length) continue;
      if ([left, right].every((side) => isIdle(side) && this.isHealthy(side))) return [left, right];
    }
    return undefined;
  }
}
