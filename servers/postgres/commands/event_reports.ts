// Finds out what a definition has done, by comparing the catalog before and after it.
import { columnDefault, definitionScope } from "../analyzer/stored.ts";
import type { Catalog } from "../catalog/catalog.ts";
import type { Part } from "../catalog/dependencies.ts";
import { withDescendants } from "../catalog/inheritance.ts";
import { columnIndex } from "../catalog/names.ts";
import {
  type CatalogObject,
  type Column,
  isTable,
  isTemporarySchema,
  type Sequence,
  type Table,
} from "../catalog/objects.ts";
import { contains } from "../plan/expr.ts";
import { SqlError } from "../sql_error.ts";
import type { Of } from "../syntax/ast.ts";
import type { Alteration, ColumnChange, Definition, Tagged } from "../syntax/statement_ast.ts";
import * as t from "../types/mod.ts";
import { findObject } from "./catalog_changes.ts";
import type { CommandContext, DroppedPart, FinishedCommand } from "./context.ts";

/** The bits of `pg_event_trigger_table_rewrite_reason()`. */
const PERSISTENCE = 1, DEFAULT = 2, COLUMN_TYPE = 4;

/** The existing object that a statement is about. The statement itself reports a missing one. */
export function subjectOf(backend: CommandContext, node: Definition): CatalogObject | undefined {
  try {
    if (node.kind === "refresh") return backend.names.relation(node.name);
    if (node.kind === "comment" && backend.findListed(node.object, node.column)) return undefined;
    return "object" in node ? findObject(backend, node.object) : undefined;
  } catch (error) {
    if (!(error instanceof SqlError)) throw error;
  }
}

/**
 * The objects that a statement has added, and then those that it has changed, each in the order of
 * their OIDs.
 */
function changes({ catalog }: CommandContext, before: Catalog): CatalogObject[][] {
  const all = catalog.changedSince(before).filter((one) => !one.copyOf && !isTemporarySchema(one));
  return [all.filter(({ oid }) => !before.find(oid)), all.filter(({ oid }) => before.find(oid))];
}

function commandsFor(tag: string, objects: CatalogObject[], kind?: string): FinishedCommand[] {
  return objects.filter((one) => one.kind === (kind ?? one.kind))
    .map(({ oid }) => ({ tag, part: [oid] }));
}

/** The commands that a CREATE statement stands for, such as that for the sequence of a serial column. */
function creations(
  backend: CommandContext,
  { tag, definition: node }: Tagged,
  before: Catalog,
): FinishedCommand[] {
  const [added = [], changed = []] = changes(backend, before);
  // The sequences of a table's columns are older than the table.
  const main = added.find(({ kind, parent }) => kind !== "sequence" || !parent) ?? added[0] ??
    changed[0];
  if (!main) return [];
  // PostgreSQL replaces the columns of a view first, and then its query.
  if (node.kind === "createView" && !added[0]) return commandsFor(tag, [main, main]);
  if (node.kind !== "createTable") return commandsFor(tag, [main]);

  const hasForeignKey = added.some((one) => one.kind === "constraint" && one.type === "foreign");
  const hasCopies = node.elements.some(({ kind }) => kind === "like") &&
    ((main as Table).columns.some((column) => column.default) ||
      added.some((one) => one.kind === "constraint" && one.type === "check"));
  return [
    ...commandsFor("CREATE SEQUENCE", added, "sequence"),
    ...commandsFor(tag, [main]),
    ...commandsFor("ALTER TABLE", hasCopies ? [main] : []),
    ...commandsFor("CREATE INDEX", added, "index"),
    ...commandsFor("CREATE STATISTICS", added, "statistics object"),
    ...commandsFor("ALTER TABLE", hasForeignKey ? [main] : []),
    ...commandsFor("ALTER SEQUENCE", added, "sequence"),
  ];
}

/** The commands of ALTER TABLE, with those for the sequences of its columns. */
function tableAlterations(
  backend: CommandContext,
  alterations: Alteration[],
  own: FinishedCommand,
  table: Table,
  before: Catalog,
): FinishedCommand[] {
  const sequences = backend.catalog.children(table.oid, "sequence");
  const added = sequences.filter(({ oid }) => !before.find(oid));
  const isAltered = ({ column }: Sequence) =>
    alterations.some((one) =>
      one.kind === "alterColumn" && one.name === table.columns[column!]!.name &&
      table.columns[column!]!.identity &&
      ["addIdentity", "setIdentity", "type"].includes(one.change.kind)
    );
  return [
    ...commandsFor("CREATE SEQUENCE", added),
    ...commandsFor("ALTER SEQUENCE", sequences.filter(isAltered)),
    own,
    ...commandsFor("ALTER SEQUENCE", added.filter((one) => !isAltered(one))),
  ];
}

function alterationsOf(
  backend: CommandContext,
  tag: string,
  { alterations }: Of<Definition, "alter">,
  subject: CatalogObject,
  before: Catalog,
): FinishedCommand[] {
  const { catalog } = backend, { oid } = subject, change = alterations[0];
  switch (change?.kind) {
    case "renameColumn":
      return [{ tag, part: [oid, columnIndex(subject as Table, change.name)] }];
    case "renameConstraint": {
      const renamed = catalog.children(oid, "constraint").filter(({ name }) => name === change.to);
      return commandsFor(tag, renamed[0] ? renamed : [subject]);
    }
    case "publish":
      return commandsFor(tag, changes(backend, before)[0]!, "publication member");
  }

  const now = catalog.find(oid);
  if (now?.kind === "table") {
    return tableAlterations(backend, alterations, { tag, part: [oid] }, now, before);
  }

  const isRelation = ["addColumn", "dropColumn", "alterColumn"].includes(change?.kind ?? "");
  return [{ tag, part: [oid], isRelation }];
}

/** The class of objects that a change of privileges names. */
function classOf(node: Of<Definition, "grant" | "defaultPrivileges">): string {
  if (node.kind === "defaultPrivileges") return `${node.on}s`;
  return node.on === "server" ? "foreign server" : node.on.replace("-", " ");
}

/** `subject` is what {@linkcode subjectOf} has found in the catalog `before` the statement. */
export function commandsOf(
  backend: CommandContext,
  statement: Tagged,
  before: Catalog,
  subject?: CatalogObject,
): FinishedCommand[] {
  const { tag, definition: node } = statement;
  if (node.kind === "grant" || node.kind === "defaultPrivileges") {
    return [{ tag, on: classOf(node) }];
  }
  if (!subject) {
    const isSaving = /^(?:CREATE|SELECT|ALTER USER MAPPING)/.test(tag);
    return isSaving ? creations(backend, statement, before) : [];
  }
  if (node.kind === "alter") return alterationsOf(backend, tag, node, subject, before);

  const column = node.kind === "comment" && node.column;
  return [{ tag, part: [subject.oid, column ? columnIndex(subject as Table, column) : undefined] }];
}

/**
 * Adds the parts that only PostgreSQL drops as objects, and leaves out those that it does not
 * report.
 */
export function correctDrops(
  { catalog }: CommandContext,
  { definition: node }: Tagged,
  before: Catalog,
  subject: CatalogObject | undefined,
  dropped: DroppedPart[],
): DroppedPart[] {
  const named = (part: Part): DroppedPart => ({ part, original: true, normal: false });
  const gone = (objects: readonly CatalogObject[]) =>
    objects.filter(({ oid }) => !catalog.find(oid)).map(({ oid }) => named([oid]));
  if (node.kind === "userMapping") return gone(before.ofKind("user mapping"));
  if (subject?.kind === "publication") {
    return gone(before.children(subject.oid, "publication member"));
  }
  if (node.kind !== "alter" || !subject || !isTable(subject)) return dropped;

  const columnsWith = (test: (change: ColumnChange) => boolean) =>
    subject.columns.flatMap(({ name }, i) =>
      node.alterations.some((one) =>
          one.kind === "alterColumn" && one.name === name && test(one.change)
        )
        ? [i]
        : []
    );
  const defaults = columnsWith((change) => change.kind === "default" && !change.expr)
    .filter((i) => subject.columns[i]!.default);
  const identities = columnsWith(({ kind }) => kind === "dropIdentity");
  const isIdentity = (object?: CatalogObject) =>
    object?.kind === "sequence" && identities.includes(object.column!);
  return [
    ...defaults.map((i) => named([subject.oid, i, true])),
    ...dropped.filter(({ part }) => !isIdentity(before.find(part[0]))),
  ];
}

/** Whether PostgreSQL keeps the stored values of a column whose type changes. */
function keepsValues(old: Column, now: Column): boolean {
  const isText = ({ type }: Column) => type === t.text.oid || type === t.varchar.oid;
  if (old.type !== now.type) return isText(old) && isText(now) && now.typmod < 0;
  const sameScale = now.type !== t.numeric.oid || (now.typmod - old.typmod) % 2 ** 16 === 0;
  return now.typmod === old.typmod || now.typmod < 0 ||
    (old.typmod >= 0 && now.typmod > old.typmod && sameScale && now.type !== t.bpchar.oid);
}

/** Whether it is a domain with constraints, which all rows must be checked against. */
function isConstrained({ catalog }: CommandContext, oid: number): boolean {
  const domain = catalog.find(oid);
  return domain?.kind === "domain" &&
    Boolean(domain.value.notNull || catalog.children(oid, "constraint")[0]);
}

/** `computed` has the names of the columns that get their values from a USING expression. */
function rewriteReason(
  backend: CommandContext,
  old: Table,
  table: Table,
  computed: string[],
): number {
  const needsValues = (at: number) =>
    table.columns[at]!.generated || isConstrained(backend, table.columns[at]!.type) || contains(
      columnDefault(definitionScope(backend), table, at),
      (part) => part.kind === "call" && part.volatility === "volatile",
    );
  return table.columns.reduce((reason, column, at) => {
    const earlier = old.columns[at];
    if (column.dropped) return reason;
    if (!earlier) return needsValues(at) ? reason | DEFAULT : reason;
    const isKept = keepsValues(earlier, column) && !computed.includes(column.name);
    return isKept ? reason : reason | COLUMN_TYPE;
  }, !old.unlogged === !table.unlogged ? 0 : PERSISTENCE);
}

/** The tables that PostgreSQL would have rewritten for an ALTER TABLE. */
export function rewrittenTables(
  backend: CommandContext,
  before: Catalog,
  oid: number,
  { alterations }: Of<Definition, "alter">,
): { table: number; reason: number }[] {
  const altered = backend.catalog.find(oid);
  if (altered?.kind !== "table") return [];

  const computed = alterations.flatMap((one) => {
    if (one.kind !== "alterColumn" || one.change.kind !== "type" || !one.change.using) return [];
    const { using } = one.change, value = using.kind === "cast" ? using.arg : using;
    return value.kind === "column" && value.names.at(-1) === one.name ? [] : one.name;
  });
  return withDescendants(backend.catalog, altered).filter((one) =>
    !one.partitionKey && before.find(one.oid)
  )
    .map((one) => ({
      table: one.oid,
      reason: rewriteReason(backend, before.get(one.oid), one, computed),
    }))
    .filter(({ reason }) => reason > 0);
}
