import { format as formatBytes } from "@std/fmt/bytes";
import { formatTable } from "../../_internal/cli/table.ts";
import { escapeBytes } from "../../_internal/bytes/escape_bytes.ts";
import type { ClusterStatus, PlacementRule } from "./store/contract.ts";

function shown(key: Uint8Array): string {
  return `"${escapeBytes(key.subarray(0, 40))}${key.length > 40 ? "…" : ""}"`;
}

function leadersOf({ leaderRegion, leaderZone }: PlacementRule): string {
  return [leaderRegion, leaderZone].filter(Boolean).join("/") || "any";
}

/** Returns the stores, regions and rules as tables. */
export function statusText({ scheduler, stores, regions, rules }: ClusterStatus): string {
  const size = (bytes: number) => formatBytes(bytes, { binary: true });
  const isBroken = regions.some(({ violations }) => violations !== undefined);
  return [
    formatTable([
      ["STORE", "ADDRESS", "PLACE", "STATE", "REPLICAS", "LEADERS", "SIZE", ""],
      ...stores.map((store) => [
        store.id,
        store.address,
        [store.region, store.zone].filter(Boolean).join("/") || "-",
        store.full ? `${store.state}, disk full` : store.state,
        store.replicas,
        store.leaders,
        size(store.sizeBytes),
        store.id === scheduler ? "scheduler" : "",
      ]),
    ]),
    formatTable([
      [
        "REGION",
        "FIRST KEY",
        "LEADER",
        "STORES",
        "SIZE",
        "MOVE",
        isBroken ? "BREAKS ITS RULE" : "",
      ],
      ...regions.map((region) => [
        region.id,
        shown(region.start),
        region.leader || "-",
        [...region.voters, ...region.learners.map((id) => `(${id})`)].join(" "),
        size(region.sizeBytes),
        region.move ?? "",
        region.violations?.join(", ") ?? "",
      ]),
    ]),
    formatTable([
      ["RULE", "REPLICAS", "IN", "LEADERS"],
      ...rules.map((
        rule,
      ) => [shown(rule.prefix), rule.replicas, rule.regions?.join(",") ?? "any", leadersOf(rule)]),
    ]),
  ].join("\n\n");
}
