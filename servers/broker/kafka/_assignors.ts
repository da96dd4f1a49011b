/** The broker's assignors for groups of the consumer protocol: which member is to get which partition. */
import type { Topic } from "./topics.ts";

/** A partition as `TOPIC_ID NUMBER`. */
export type Place = string;

/** A member, as an assignor sees it. */
export interface Subscriber {
  readonly topics: readonly Topic[];
  /** The partitions that it has been meant to get so far. */
  readonly target: ReadonlySet<Place>;
}

/** Returns the partitions of each member, in the order of the members. */
type Assignor = (members: readonly Subscriber[]) => Set<Place>[];

/** Returns, for each topic, its partitions and the numbers of the members that subscribe to it. */
function subscriptionsOf(members: readonly Subscriber[]): { places: Place[]; takers: number[] }[] {
  const byId = new Map<string, { places: Place[]; takers: number[] }>();
  for (const [number, { topics }] of members.entries()) {
    for (const { id, partitions } of topics) {
      if (!byId.has(id)) {
        const places = Array.from({ length: partitions }, (_, partition) => `${id} ${partition}`);
        byId.set(id, { places, takers: [] });
      }
      byId.get(id)!.takers.push(number);
    }
  }
  return [...byId.values()];
}

/** Gives each member a run of each topic's partitions, so that topics of the same size are split alike. */
function assignRanges(members: readonly Subscriber[]): Set<Place>[] {
  const shares = members.map(() => new Set<Place>());
  for (const { places, takers } of subscriptionsOf(members)) {
    for (const [turn, number] of takers.entries()) {
      const size = Math.ceil(places.length / (takers.length - turn));
      for (const place of places.splice(0, size)) shares[number]!.add(place);
    }
  }
  return shares;
}

/** Spreads all partitions evenly, and leaves as many as it can with the members that have them. */
function assignUniformly(members: readonly Subscriber[]): Set<Place>[] {
  const shares = members.map(() => new Set<Place>());
  const owners = new Map(
    members.flatMap(({ target }, number) => [...target].map((place) => [place, number] as const)),
  );
  const all = subscriptionsOf(members)
    .flatMap(({ places, takers }) => places.map((place) => ({ place, takers })));
  for (const { place, takers } of all) {
    if (takers.includes(owners.get(place) ?? -1)) shares[owners.get(place)!]!.add(place);
    else owners.delete(place);
  }

  const sizeOf = (number: number): number => shares[number]!.size;
  // Returns whether the partition has moved. Each move lowers the sum of the squared sizes, so this ends.
  const settle = ({ place, takers }: (typeof all)[number]): boolean => {
    const owner = owners.get(place);
    const idlest = takers.reduce((best, one) => sizeOf(one) < sizeOf(best) ? one : best);
    if (owner !== undefined && sizeOf(owner) <= sizeOf(idlest) + 1) return false;
    if (owner !== undefined) shares[owner]!.delete(place);
    shares[idlest]!.add(place);
    owners.set(place, idlest);
    return true;
  };
  all.filter(({ place }) => !owners.has(place)).forEach(settle);
  // The busiest give first, so that nothing moves between the others.
  const fullShare = Math.ceil(all.length / members.length);
  for (const keep of [fullShare, fullShare - 1]) {
    for (const one of all) if (sizeOf(owners.get(one.place)!) > keep) settle(one);
  }
  while (all.filter(settle).length > 0);
  return shares;
}

/** The assignors by name. The first is the default. */
export const ASSIGNORS: ReadonlyMap<string, Assignor> = new Map([
  ["uniform", assignUniformly],
  ["range", assignRanges],
]);
