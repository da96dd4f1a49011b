/** Compares placement rules with the stores that exist, and with where the replicas are. */
import { startsWith } from "@std/bytes";
import { compare, holds } from "../_keys.ts";
import type { PlacementRule, RegionStatus, StoreStatus } from "./contract.ts";

type Place = Pick<StoreStatus, "region" | "zone">;
type Demands = Omit<PlacementRule, "prefix">;

export function mayHold({ region }: Place, { regions }: Demands): boolean {
  return regions?.includes(region) ?? true;
}

export function mayLead({ region, zone }: Place, { leaderRegion, leaderZone }: Demands): boolean {
  return (leaderRegion ?? region) === region && (leaderZone ?? zone) === zone;
}

/** Returns why these stores cannot meet a rule, if they cannot. */
export function shortageOf(rule: Demands, stores: readonly Place[]): string | undefined {
  const { replicas, regions } = rule;
  const holders = stores.filter((store) => mayHold(store, rule));
  if (holders.length >= replicas) {
    const hasLeader = holders.some((store) => mayLead(store, rule));
    return hasLeader ? undefined : "no store that may hold its keys may also lead them";
  }

  const where = regions === undefined ? "" : ` in ${regions.join(" or ")}`;
  return `${replicas} replicas need ${replicas} stores${where}, and the cluster has ${holders.length}`;
}

/** A region has several rules until it has been split at their prefixes. */
function rulesOf(region: RegionStatus, rules: readonly PlacementRule[]): PlacementRule[] {
  const outer = rules.filter(({ prefix }) => startsWith(region.start, prefix))
    .sort((a, b) => b.prefix.length - a.prefix.length);
  const inner = rules
    .filter(({ prefix }) => compare(prefix, region.start) > 0 && holds(region, prefix));
  return [...outer.slice(0, 1), ...inner];
}

/** Describes each way in which a region breaks its rules. */
export function violationsOf(
  region: RegionStatus,
  rules: readonly PlacementRule[],
  stores: readonly StoreStatus[],
): string[] {
  const { voters, learners, leader } = region;
  const holders = stores.filter(({ id }) => voters.includes(id) || learners.includes(id));
  const count = holders.filter(({ id, state }) => voters.includes(id) && state !== "dead").length;

  const violations = new Set<string>();
  for (const rule of rulesOf(region, rules)) {
    for (const store of holders) {
      if (!mayHold(store, rule)) violations.add(`store ${store.id} may not hold it`);
      else if (store.id === leader && !mayLead(store, rule)) {
        violations.add(`store ${store.id} may not lead it`);
      }
    }
    if (count !== rule.replicas) violations.add(`${count} of ${rule.replicas} replicas`);
  }
  return [...violations];
}
