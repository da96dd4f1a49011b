// DROP and TRUNCATE.
import type { Catalog } from "../catalog/catalog.ts";
import {
  type Dependency,
  dependentsOf,
  describePart,
  objectsIn,
  type Part,
} from "../catalog/dependencies.ts";
import { findTable, wrongKind } from "../catalog/find_table.ts";
import { refuseForeign } from "../catalog/foreign.ts";
import { attachedTree, referencesInto } from "../catalog/inheritance.ts";
import {
  type CatalogObject,
  type Column,
  isOfKind,
  isTable,
  type LingeringFlag,
  type Sequence,
  type Table,
} from "../catalog/objects.ts";
import { Effects } from "../executor/effects.ts";
import { TableTriggers } from "../executor/triggers.ts";
import { SqlError } from "../sql_error.ts";
import { noteSize } from "../state/relation_activity.ts";
import type { Transaction } from "../state/transaction.ts";
import type { Task } from "../state/wait.ts";
import { heapOf } from "../storage/versions.ts";
import { nameText, type Of } from "../syntax/ast.ts";
import type { Definition, ObjectKind, ObjectReference } from "../syntax/statement_ast.ts";
import * as t from "../types/mod.ts";
import {
  changeColumn,
  claimTable,
  findObject,
  refuseWhileRead,
  removeObject,
  saveObject,
  unlessMissing,
} from "./catalog_changes.ts";
import type { CommandContext } from "./context.ts";
import { INDEX_METHODS } from "./key_classes.ts";
import { awaitUsers } from "./lock_levels.ts";
import { alterSequence } from "./sequences.ts";
import { reshapeStored } from "./tables.ts";
import { refuseInBlock } from "./transactions.ts";
import { refuseDroppingBuiltin } from "./builtins/ownership.ts";

/** A part to drop. If only CASCADE drops it, `cause` is the object that it depends on. */
interface Doomed {
  part: Part;
  cause: Part | undefined;
}

/** A flag of `pg_class` that stays set after the object that set it is dropped. */
interface RelationFlag {
  relation: number;
  flag: LingeringFlag;
}

/** The order in which the dependents of a part are dropped and reported. */
const RANKS = { columnOfRowType: 0, normal: 1, automatic: 2 };

const TYPE_KINDS = ["enum", "composite", "range", "base type"];

/** A table's row type is older than all else that depends on the table, so its columns lead. */
function rankOf(catalog: Catalog, { part, on, automatic }: Dependency): number {
  if (automatic) return RANKS.automatic;

  const [oid, column, isDefault] = part;
  const [neededOid] = on;
  const isColumnElsewhere = column !== undefined && !isDefault && oid !== neededOid;
  const hasRowType = isColumnElsewhere && catalog.get(neededOid).kind === "table";
  return hasRowType ? RANKS.columnOfRowType : RANKS.normal;
}

function keyOf([oid, column, isDefault]: Part): string {
  if (column === undefined) return String(oid);
  return isDefault ? `${oid} ${column} default` : `${oid} ${column}`;
}

/** The roots and all that depends on them, without the parts that go with a larger part. */
function findDoomed(catalog: Catalog, roots: Part[]): Doomed[] {
  const doomed = new Map<string, Doomed>();
  const path = new Set<string>();

  const visit = (part: Part, cause?: Part): void => {
    const key = keyOf(part);
    const known = doomed.get(key);
    if (known) {
      // A part needs no CASCADE if any path reaches it without, other than through the part itself.
      if (!cause && !path.has(key)) known.cause = undefined;
      return;
    }
    doomed.set(key, { part, cause });

    const dependents = dependentsOf(catalog, part);
    dependents.sort((a, b) => rankOf(catalog, a) - rankOf(catalog, b));
    path.add(key);
    for (const dependent of dependents) {
      visit(dependent.part, dependent.automatic ? undefined : part);
    }
    path.delete(key);
  };
  for (const root of roots) visit(root);

  const goesWithLargerPart = ([oid, column, isDefault]: Part) => {
    if (column === undefined) return false;
    return doomed.has(keyOf([oid])) || (isDefault && doomed.has(keyOf([oid, column])));
  };
  return [...doomed.values()].filter(({ part }) => !goesWithLargerPart(part));
}

function stillNeeded({ names }: CommandContext, roots: Part[], cascaded: Doomed[]): SqlError {
  const message = roots.length === 1
    ? `cannot drop ${describePart(names, roots[0]!)} because other objects depend on it`
    : "cannot drop desired object(s) because other objects depend on them";
  const lines = cascaded.map(({ part, cause }) =>
    `${describePart(names, part)} depends on ${describePart(names, cause!)}`
  );

  return new SqlError("2BP01", message, {
    detail: lines.join("\n"),
    hint: "Add CASCADE to drop these as well.",
  });
}

function reportCascade(backend: CommandContext, cascaded: Doomed[]): void {
  const lines = cascaded.map(({ part }) => `drop cascades to ${describePart(backend.names, part)}`);
  if (lines.length === 1) {
    backend.notice("NOTICE", "00000", lines[0]!);
    return;
  }

  const summary = `drop cascades to ${lines.length} other objects`;
  backend.notice("NOTICE", "00000", summary, { detail: lines.join("\n") });
}

function flagsSetBy(object: CatalogObject): RelationFlag[] {
  if (object.kind === "index") return [{ relation: object.parent, flag: "hasindex" }];
  if (object.kind === "rule") return [{ relation: object.parent, flag: "hasrules" }];
  if (object.kind === "trigger") return [{ relation: object.parent, flag: "hastriggers" }];
  if (object.kind !== "constraint" || object.type !== "foreign") return [];

  return [
    { relation: object.parent, flag: "hastriggers" },
    { relation: object.target, flag: "hastriggers" },
  ];
}

function keepFlags(backend: CommandContext, flags: RelationFlag[]): void {
  for (const { relation, flag } of flags) {
    const table = backend.catalog.find(relation);
    if (!table || !isTable(table) || table.lingering?.[flag]) continue;
    saveObject(backend, { ...table, lingering: { ...table.lingering, [flag]: true } });
  }
}

/** A copy, such as a partition's index, goes only with its original. */
function refuseCopy({ catalog, names }: CommandContext, part: Part): void {
  const [oid] = part;
  const { copyOf } = catalog.get(oid);
  if (!copyOf) return;

  const copy = describePart(names, part);
  const original = describePart(names, [copyOf]);
  throw new SqlError("2BP01", `cannot drop ${copy} because ${original} requires it`);
}

/** Locks the table, other than its own, that the removal of an object changes. */
function lockRelatedTable(transaction: Transaction, catalog: Catalog, object: CatalogObject): void {
  if (object.kind === "constraint" && object.type === "foreign") {
    transaction.lockTable(catalog.get(object.target), "access exclusive");
  } else if (object.kind === "statistics object") {
    transaction.lockTable(catalog.get(object.table), "share update exclusive");
  } else if (object.kind === "table" && object.bound) {
    transaction.lockTable(catalog.get(object.inherits![0]!), "access exclusive");
  }
}

/** Puts a placeholder in the column's position. The rows keep its values; see missing_values.ts. */
function removeColumn(backend: CommandContext, oid: number, column: number): void {
  const table = backend.catalog.get(oid);
  const hasRows = backend.transaction.latest(heapOf(oid)) !== undefined;
  const placeholder: Column = {
    name: `........pg.dropped.${column + 1}........`,
    type: t.int4.oid,
    typmod: -1,
    dropped: true,
    formerType: table.columns[column]!.type,
  };

  saveObject(backend, {
    ...table,
    ...hasRows && { missing: { ...table.missing, [column]: null } },
    columns: table.columns.with(column, placeholder),
  });
}

function removeWithData(backend: CommandContext, object: CatalogObject): void {
  const { transaction } = backend;
  const { oid, kind } = object;
  removeObject(backend, object);

  if (kind === "index") transaction.writes.clearIndex(oid);
  if (kind === "table" || kind === "materialized view") transaction.writes.clear(oid);
  if (backend.database.activity.has(oid)) transaction.countsOf(oid).isRedefined = true;
}

/** Drops parts with their dependents. `"silent"` is CASCADE without a notice. */
export function dropObjects(
  backend: CommandContext,
  roots: Part[],
  cascade: boolean | "silent",
): void {
  // This catalog keeps all objects, while `backend.catalog` loses them one by one.
  const { catalog, transaction } = backend;
  for (const root of roots) refuseCopy(backend, root);

  const doomed = findDoomed(catalog, roots);
  const cascaded = doomed.filter(({ cause }) => cause);
  if (cascaded.length > 0) {
    if (!cascade) throw stillNeeded(backend, roots, cascaded);
    if (cascade !== "silent") reportCascade(backend, cascaded);
  }

  // Event triggers see the latest drop of a statement first.
  const isReported = ({ part: [oid] }: Doomed) => !("describes" in catalog.get(oid));
  backend.definitionLog?.dropped.unshift(
    ...doomed.filter(isReported).map(({ part, cause }) => ({
      part,
      original: roots.includes(part),
      normal: cause !== undefined,
    })),
  );

  // Columns go first: saving a table reads the types of its other columns, which may be doomed too.
  const isWhole = ({ part: [, column] }: Doomed) => column === undefined;
  const ordered = doomed.toSorted((a, b) => Number(isWhole(a)) - Number(isWhole(b)));

  const narrowedTables = new Set<number>();
  for (const { part: [oid, column, isDefault] } of ordered) {
    const object = catalog.find(oid)!;
    lockRelatedTable(transaction, catalog, object);
    const table = catalog.find(object.parent) ?? object;
    // The pending events of a table are never those of a trigger that cannot be deferred.
    if (object.kind === "trigger" && !object.deferrable) {
      transaction.lockTable(table, "access exclusive");
    } else {claimTable(
        backend,
        table,
        catalog.find(roots[0]![0])?.kind === "index"
          ? "DROP INDEX"
          : `DROP ${table.kind.toUpperCase()}`,
      );}

    if (isDefault) {
      changeColumn(backend, oid, column!, { default: undefined });
    } else if (column !== undefined) {
      removeColumn(backend, oid, column);
      narrowedTables.add(oid);
    } else {
      removeWithData(backend, object);
    }
  }

  for (const oid of narrowedTables) reshapeStored(backend, catalog, oid);
  keepFlags(backend, doomed.flatMap(({ part: [oid] }) => flagsSetBy(catalog.find(oid)!)));
}

/** The constraint, extension or identity column that an object cannot be dropped without. */
function ownerPartOf(
  { catalog, scriptOwner }: CommandContext,
  object: CatalogObject,
): Part | undefined {
  if (object.kind === "index") {
    const key = catalog.children(object.parent, "constraint").find((constraint) =>
      constraint.type !== "foreign" && "index" in constraint && constraint.index === object.oid
    );
    if (key) return [key.oid];
  }

  // An extension's own script may drop its members.
  const extension = object.installed?.by;
  if (extension && extension !== scriptOwner) return [extension];

  if (object.kind !== "sequence" || !object.parent) return undefined;
  const { identity } = catalog.get(object.parent).columns[object.column!]!;
  return identity ? [object.parent, object.column] : undefined;
}

function checkDroppable(backend: CommandContext, object: CatalogObject, kind: ObjectKind): void {
  const { catalog, names } = backend;
  if (!isOfKind(object, kind)) {
    const actual = TYPE_KINDS.includes(object.kind) ? "type" : object.kind;
    throw wrongKind(object, kind, `It is removed with DROP ${actual.toUpperCase()}.`);
  }

  const ownsSchema = object.schema && names.rights.owns(catalog.get(object.schema));
  if (!ownsSchema) names.rights.requireOwner(object);

  const ownerPart = ownerPartOf(backend, object);
  if (!ownerPart) return;
  const owner = describePart(names, ownerPart);
  throw new SqlError(
    "2BP01",
    `cannot drop ${describePart(names, [object.oid])} because ${owner} requires it`,
    { hint: `It goes away when you drop ${owner}.` },
  );
}

/** Finds the object of DROP IF EXISTS, whose notice names a missing routine as it was written. */
function findOptional(backend: CommandContext, reference: ObjectReference): CatalogObject {
  const { kind, name, args = [], isAggregate } = reference;
  try {
    return findObject(backend, reference, kind);
  } catch (error) {
    if (!(error instanceof SqlError) || error.code !== "42883" || kind === "operator") throw error;
    if (name.schema !== undefined) backend.names.schema(name.schema);

    const types = args.map((type) => nameText(type) + (type.array ? "[]" : ""));
    throw new SqlError(
      "42883",
      `${isAggregate ? "aggregate" : kind} ${nameText(name)}(${types}) does not exist`,
    );
  }
}

export function drop(
  backend: CommandContext,
  { objects, ifExists, cascade, concurrently }: Of<Definition, "drop">,
): void {
  if (concurrently) refuseInBlock(backend, "DROP INDEX CONCURRENTLY");

  const roots: Part[] = [];
  for (const reference of objects) {
    if (reference.method && !INDEX_METHODS.has(reference.method)) {
      throw new SqlError("42704", `access method "${reference.method}" does not exist`);
    }
    refuseDroppingBuiltin(backend, reference);
    const find = () =>
      ifExists ? findOptional(backend, reference) : findObject(backend, reference, reference.kind);
    const object = unlessMissing(backend, ifExists, find, reference.table?.schema);
    if (!object) continue;

    checkDroppable(backend, object, reference.kind);
    if (object.kind === "table") refuseWhileRead(backend, object.oid, "DROP TABLE");
    if (object.kind === "index") refuseWhileRead(backend, object.parent, "DROP INDEX");
    if (
      concurrently && backend.catalog.get(object.parent).partitionKey &&
      !backend.catalog.isTemporary(object)
    ) throw new SqlError("0A000", `cannot drop partitioned index "${object.name}" concurrently`);
    if (concurrently) awaitUsers(backend, backend.catalog.get(object.parent), "all");
    roots.push([object.oid]);
  }

  dropObjects(backend, roots, cascade);
}

function emptyTable(backend: CommandContext, table: Table): void {
  const { catalog, transaction } = backend;
  transaction.writes.clear(table.oid);
  noteSize(backend, table.oid, undefined);

  for (const { oid } of catalog.children(table.oid, "index")) {
    transaction.writes.clearIndex(oid);
    noteSize(backend, oid, undefined);
  }
}

/** Carries out the ON COMMIT clauses of the session's temporary tables. */
export function applyOnCommit(backend: CommandContext): void {
  const schema = backend.names.findSchema("pg_temp");
  if (schema === undefined) return;

  const tables = objectsIn(backend.catalog, schema).filter(isTable);
  for (const table of tables) {
    if (table.onCommit !== "delete rows") continue;
    const keeper = backend.catalog.referencesTo(table.oid).map(({ parent }) =>
      backend.catalog.get(parent)
    ).find(({ onCommit = "preserve rows" }) => onCommit === "preserve rows");
    if (keeper) {
      throw new SqlError("0A000", "unsupported ON COMMIT and foreign key combination", {
        detail: `"${keeper.name}" keeps its rows, but refers to "${table.name}", which does not.`,
      });
    }
    emptyTable(backend, table);
  }

  const dropped = tables.filter(({ onCommit }) => onCommit === "drop");
  dropObjects(backend, dropped.map(({ oid }) => [oid]), "silent");
}

/** The tables that TRUNCATE names, and without ONLY the tables below them. */
function namedTables(backend: CommandContext, statement: Of<Definition, "truncate">): Table[] {
  const { catalog } = backend;
  return statement.tables.flatMap((name) => {
    const table = findTable(backend, name, "table");
    backend.names.rights.require(table, "truncate");
    refuseForeign(table, "truncating");
    if (!name.only) {
      return attachedTree(catalog, table).filter((member) =>
        member === table || !backend.names.isOfOtherSession(member)
      );
    }

    if (table.partitionKey) {
      throw new SqlError("42809", "cannot truncate only a partitioned table", {
        hint: "A partitioned table has no rows of its own. Leave out ONLY, or name the partitions.",
      });
    }
    return table;
  });
}

function stillReferenced(table: Table, referrer: Table): SqlError {
  return new SqlError("0A000", "cannot truncate a table referenced in a foreign key constraint", {
    detail: `"${referrer.name}" has a foreign key to "${table.name}".`,
    hint: `Add "${referrer.name}" to the same TRUNCATE, or add CASCADE.`,
  });
}

/** Locks and returns the tables to empty, with those that CASCADE reaches by foreign keys. */
function claimTruncated(backend: CommandContext, statement: Of<Definition, "truncate">): Table[] {
  const { catalog } = backend;
  const tables = new Set(namedTables(backend, statement));

  // Each round adds the tables that refer to those of the last, oldest first.
  for (let round = [...tables]; round.length > 0;) {
    const referrers = new Set<Table>();
    for (const table of round) {
      claimTable(backend, table, "TRUNCATE");
      refuseWhileRead(backend, table.oid, "TRUNCATE");
      for (const key of referencesInto(catalog, table)) {
        const referrer = catalog.get(key.parent);
        if (tables.has(referrer)) continue;
        if (!statement.cascade) throw stillReferenced(table, referrer);
        referrers.add(referrer);
      }
    }

    round = [...referrers].sort((a, b) => a.oid - b.oid);
    for (const referrer of round) {
      backend.notice("NOTICE", "00000", `truncate cascades to table "${referrer.name}"`);
      backend.names.rights.require(referrer, "truncate");
      tables.add(referrer);
    }
  }
  return [...tables];
}

/** Runs a change between the statement triggers of all its tables, as the manual's TRUNCATE orders them. */
function* betweenTriggers(backend: CommandContext, tables: Table[], change: () => void): Task {
  const effects = new Effects(backend);
  for (const table of tables) {
    const triggers = new TableTriggers(backend, table);
    yield* triggers.beforeStatement("truncate");
    // This only queues them.
    triggers.afterStatement(effects, "truncate");
  }
  change();
  yield* effects.finish();
}

export function truncate(backend: CommandContext, statement: Of<Definition, "truncate">): void {
  const { cascade, restart } = statement;
  const tables = claimTruncated(backend, statement);
  const relations = tables.flatMap((
    table,
  ) => [table, ...restart ? backend.catalog.children(table.oid, "sequence") : []]);

  backend.complete(betweenTriggers(backend, tables, () => {
    for (const relation of relations) reset(backend, relation);
    if (backend.database.feed.isRecording) backend.recordTruncation(tables, cascade, restart);
  }));
}

function reset(backend: CommandContext, relation: Table | Sequence): void {
  if (relation.kind !== "sequence") return emptyTable(backend, relation);
  backend.names.rights.requireOwner(relation);
  alterSequence(backend, relation, { restart: null });
}
