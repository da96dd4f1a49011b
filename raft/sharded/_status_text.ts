import { format as formatBytes } from "@std/fmt/bytes";
import { escapeBytes } from "../../kv/mod.ts";
import type { ClusterStatus, PlacementRule } from "./store/contract.ts";

function table(rows: readonly (string | number)[][]): string {
  const cells = rows.map((row) => row.map(String));
  const widths = cells[0]!.map((_, column) =>
    cells.reduce((most, row) => Math.max(most, row[column]!.length), 0)
  );
  return cells.map((row) =>
    row.map((cell, column) => cell.padEnd(widths[column]!)).join("  ").trimEnd()
  ).join("\n");
}

function shown(key: Uint8Array): string {
  return `"${escapeBytes(key.subarray(0, 40))}${key.length > 40 ? "…" : ""}"`;
}

function leadersOf({ leaderRegion, leaderZone }: PlacementRule): string {
  return [leaderRegion, leaderZone].filter(Boolean).join("/") || "any";
}

/** Returns the stores, regions and rules as tables. */
export function statusText({ scheduler, stores, regions, rules }: ClusterStatus): string {
  const size = (bytes: number) => formatBytes(bytes, { binary: true });
  return [
    table([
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
    table([
      ["REGION", "FIRST KEY", "LEADER", "STORES", "SIZE", "MOVE"],
      ...regions.map((region) => [
        region.id,
        shown(region.start),
        region.leader || "-",
        [...region.voters, ...region.learners.map((id) => `(${id})`)].join(" "),
        size(region.sizeBytes),
        region.move ?? "",
      ]),
    ]),
    table([
      ["RULE", "REPLICAS", "IN", "LEADERS"],
      ...rules.map((
        rule,
      ) => [shown(rule.prefix), rule.replicas, rule.regions?.join(",") ?? "any", leadersOf(rule)]),
    ]),
  ].join("\n\n");
}
