// Finds out what a definition has done, by comparing the catalog before and after it.
import { columnDefault, definitionScope } from "../analyzer/stored.ts";
import type { Catalog } from "../catalog/catalog.ts";
import { withDescendants } from "../catalog/inheritance.ts";
import { columnIndex } from "../catalog/names.ts";
import {
  type CatalogObject,
  type Column,
  isTemporarySchema,
  type Table,
} from "../catalog/objects.ts";
import { contains } from "../plan/expr.ts";
import { SqlError } from "../sql_error.ts";
import type { Definition, Tagged } from "../syntax/statement_ast.ts";
import * as t from "../types/mod.ts";
import { findObject } from "./catalog_changes.ts";
import type { CommandContext, FinishedCommand } from "./context.ts";

/** The bits of `pg_event_trigger_table_rewrite_reason()`. */
const PERSISTENCE = 1, DEFAULT = 2, COLUMN_TYPE = 4;

/** The existing object that a statement is about. The statement itself reports a missing one. */
export function subjectOf(backend: CommandContext, node: Definition): CatalogObject | undefined {
  try {
    if (node.kind === "refresh") return backend.names.relation(node.name);
    return "object" in node ? findObject(backend, node.object) : undefined;
  } catch (error) {
    if (!(error instanceof SqlError)) throw error;
  }
}

/** The commands that a CREATE statement stands for, such as that for the sequence of a serial column. */
function creations(backend: CommandContext, tag: string, before: Catalog): FinishedCommand[] {
  const { catalog, transaction } = backend;
  const changed = [...new Set(transaction.touchedObjects())].sort((a, b) => a - b)
    .flatMap((oid) => catalog.find(oid) ?? [])
    .filter((one) => one !== before.find(one.oid) && !one.copyOf && !isTemporarySchema(one));
  const added = changed.filter(({ oid }) => !before.find(oid));
  const main = added[0] ?? changed[0];
  if (!main) return [];
  if (!tag.startsWith("CREATE TABLE")) return [{ tag, part: [main.oid] }];
  const parts = (tag: string, test: (one: CatalogObject) => boolean) =>
    added.filter(test).map(({ oid }): FinishedCommand => ({ tag, part: [oid] }));
  const hasForeignKey = added.some((one) => one.kind === "constraint" && one.type === "foreign");
  return [
    ...parts("CREATE SEQUENCE", ({ kind }) => kind === "sequence"),
    { tag, part: [main.oid] },
    ...parts("CREATE INDEX", ({ kind }) => kind === "index"),
    ...parts("ALTER TABLE", (one) => hasForeignKey && one === main),
    ...parts("ALTER SEQUENCE", ({ kind }) => kind === "sequence"),
  ];
}

export function commandsOf(
  backend: CommandContext,
  { tag, definition: node }: Tagged,
  before: Catalog,
  subject: CatalogObject | undefined,
): FinishedCommand[] {
  if (node.kind === "grant" || node.kind === "defaultPrivileges") return [{ tag, on: node.on }];
  if (!subject) return /^(?:CREATE|SELECT)/.test(tag) ? creations(backend, tag, before) : [];
  const change = node.kind === "alter" ? node.alterations[0] : undefined;
  const column = node.kind === "comment"
    ? node.column
    : change?.kind === "renameColumn" && change.name;
  return [{ tag, part: [subject.oid, column ? columnIndex(subject as Table, column) : undefined] }];
}

/** Whether PostgreSQL keeps the stored values of a column whose type changes. */
function keepsValues(old: Column, now: Column): boolean {
  const isText = ({ type }: Column) => type === t.text.oid || type === t.varchar.oid;
  if (old.type !== now.type) return isText(old) && isText(now) && now.typmod < 0;
  const sameScale = now.type !== t.numeric.oid || (now.typmod - old.typmod) % 2 ** 16 === 0;
  return now.typmod === old.typmod || now.typmod < 0 ||
    (old.typmod >= 0 && now.typmod > old.typmod && sameScale && now.type !== t.bpchar.oid);
}

function rewriteReason(backend: CommandContext, old: Table, table: Table): number {
  const needsValues = (at: number) =>
    table.columns[at]!.generated || contains(
      columnDefault(definitionScope(backend), table, at),
      (part) => part.kind === "call" && part.volatility === "volatile",
    );
  return table.columns.reduce((reason, column, at) => {
    const earlier = old.columns[at];
    if (column.dropped) return reason;
    if (!earlier) return needsValues(at) ? reason | DEFAULT : reason;
    return keepsValues(earlier, column) ? reason : reason | COLUMN_TYPE;
  }, !old.unlogged === !table.unlogged ? 0 : PERSISTENCE);
}

/** The tables that PostgreSQL would have rewritten for an ALTER TABLE. */
export function rewrittenTables(
  backend: CommandContext,
  before: Catalog,
  oid: number,
): { table: number; reason: number }[] {
  const altered = backend.catalog.find(oid);
  if (altered?.kind !== "table") return [];
  return withDescendants(backend.catalog, altered).filter((one) =>
    !one.partitionKey && before.find(one.oid)
  )
    .map((one) => ({ table: one.oid, reason: rewriteReason(backend, before.get(one.oid), one) }))
    .filter(({ reason }) => reason > 0);
}
