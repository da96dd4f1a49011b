// `reltuples` and `relpages`, which stay as the latest ANALYZE, VACUUM or new index has found them.
import {
  type CatalogObject,
  FIRST_USER_OID,
  type Index,
  type Table,
} from "../../catalog/objects.ts";
import { measureTable, storedRowsOf } from "../../commands/maintenance.ts";
import { type MeasuredSize, RelationActivity } from "../../state/relation_activity.ts";
import { isOn, milliseconds } from "../../state/settings.ts";
import { heapOf, treeOf } from "../../storage/versions.ts";
import type { SystemContext } from "../context.ts";
import { pagesOf } from "../relation_pages.ts";

const UNKNOWN = { rows: -1, pages: 0 };
const EMPTY = { rows: 0, pages: 0 };
const SEQUENCE = { rows: 1, pages: 1 };

/** Whether PostgreSQL's autovacuum would have analyzed the table by now. */
function isAnalysisDue(backend: SystemContext, table: Table, activity: RelationActivity): boolean {
  const { changedSinceAnalyze, changeMicros } = activity.counts;
  if (changedSinceAnalyze === 0 || backend.catalog.isTemporary(table)) return false;

  const isEnabled = backend.setting("autovacuum") === "on" &&
    isOn(table.options?.["autovacuum_enabled"] ?? "on", "autovacuum_enabled");
  const waitedMs = (backend.statementMicros - changeMicros) / 1000;
  if (!isEnabled || waitedMs < milliseconds(backend.setting("autovacuum_naptime"))) return false;

  const option = (name: string) => Number(table.options?.[name] ?? backend.setting(name));
  const share = option("autovacuum_analyze_scale_factor") * (activity.size?.rows ?? 0);
  return changedSinceAnalyze > option("autovacuum_analyze_threshold") + share;
}

/**
 * Stands in for autovacuum when somebody looks, so that nothing runs in the background. The planner
 * keeps its own statistics current, and is left alone.
 */
export function analyzeIfDue(backend: SystemContext, table: Table): void {
  const { database } = backend;
  const activity = database.activity.get(table.oid);
  if (activity && isAnalysisDue(backend, table, activity)) {
    measureTable(backend, table);
    activity.counts.autoAnalyses++;
    activity.counts.autoAnalyzeMicros = backend.statementMicros;
    activity.counts.changedSinceAnalyze = 0;
    return;
  }

  if (activity?.size) return;
  const committed = treeOf(database.forest, heapOf(table.oid))?.size ?? 0;
  if (committed <= (activity?.everInserted ?? 0)) return;
  RelationActivity.of(database, table.oid).everInserted = committed;
  measureTable(backend, table);
}

/** The pages that the relation would have with so many rows. */
function pagesFor(backend: SystemContext, relation: Table | Index, rows: number): number {
  if (relation.kind !== "index" && relation.partitionKey) return -1;
  // An index starts with a page that describes it.
  const firstPages = relation.kind === "index" ? 1 : 0;
  if (rows === 0) return firstPages;
  const present = Math.max(1, storedRowsOf(backend, relation));
  return firstPages + Math.max(1, Math.ceil(pagesOf(backend, relation) * rows / present));
}

function knownSize(backend: SystemContext, relation: CatalogObject): MeasuredSize {
  if (relation.kind === "sequence") return SEQUENCE;
  if (relation.kind === "index") {
    const table = backend.catalog.get(relation.parent);
    if (table.partitionKey) return EMPTY;
    analyzeIfDue(backend, table);
    return backend.database.activity.get(relation.oid)?.size ?? { rows: 0 };
  }
  if (relation.kind !== "table" && relation.kind !== "materialized view") return UNKNOWN;
  if (relation.oid < FIRST_USER_OID) return EMPTY;
  analyzeIfDue(backend, relation);
  return backend.database.activity.get(relation.oid)?.size ?? UNKNOWN;
}

export function measuredRows(backend: SystemContext, oid: number): number {
  const relation = backend.catalog.find(oid);
  return Math.fround((relation ? knownSize(backend, relation) : UNKNOWN).rows);
}

export function measuredPages(backend: SystemContext, oid: number): number {
  const relation = backend.catalog.find(oid);
  const size = relation ? knownSize(backend, relation) : UNKNOWN;
  if (size.pages !== undefined) return size.pages;

  const pages = pagesFor(backend, relation as Table | Index, size.rows);
  const activity = backend.database.activity.get(oid);
  if (activity?.size === size) activity.size = { rows: size.rows, pages };
  return pages;
}
