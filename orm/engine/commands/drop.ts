// DROP and TRUNCATE.
import type { CatalogContext } from "../catalog/context.ts";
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
  isOfKind,
  isTable,
  type LingeringFlag,
  type Table,
} from "../catalog/objects.ts";
import { Effects } from "../executor/effects.ts";
import { TableTriggers } from "../executor/triggers.ts";
import { SqlError } from "../sql_error.ts";
import { noteSize } from "../state/relation_activity.ts";
import { heapOf } from "../storage/versions.ts";
import type { Of } from "../syntax/ast.ts";
import type { Definition, ObjectKind } from "../syntax/statement_ast.ts";
import * as t from "../types/mod.ts";
import {
  changeColumn,
  claimTable,
  findObject,
  removeObject,
  saveObject,
  unlessMissing,
} from "./catalog_changes.ts";
import type { CommandContext } from "./context.ts";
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

function closure({ catalog }: CatalogContext, roots: Part[]): Doomed[] {
  const doomed = new Map<string, Doomed>();
  // Columns of a table's row type come first, as that type is older than all else that depends on the table.
  const rank = ({ part: [oid, column, isDefault], on, automatic }: Dependency) => {
    if (automatic) return 2;
    const isColumn = column !== undefined && !isDefault && oid !== on[0];
    return isColumn && catalog.get(on[0]).kind === "table" ? 0 : 1;
  };
  const visit = (part: Part, cause?: Part) => {
    const key = `${part[0]} ${part[1] ?? ""} ${part[2] || ""}`.trim();
    const known = doomed.get(key);
    if (known) return void (known.cause = cause && known.cause);
    doomed.set(key, { part, cause });
    for (const next of dependentsOf(catalog, part).sort((a, b) => rank(a) - rank(b))) {
      visit(next.part, next.automatic ? undefined : part);
    }
  };
  for (const root of roots) visit(root);
  return [...doomed.values()].filter(({ part: [oid, column, isDefault] }) =>
    column === undefined ||
    !(doomed.has(String(oid)) || isDefault && doomed.has(`${oid} ${column}`))
  );
}

function report(
  backend: CommandContext,
  roots: Part[],
  cascaded: Doomed[],
  cascade: boolean,
): void {
  const describe = (part: Part) => describePart(backend.names, part);
  if (!cascade) {
    const message = roots.length === 1
      ? `cannot drop ${describe(roots[0]!)} because other objects depend on it`
      : "cannot drop desired object(s) because other objects depend on them";
    throw new SqlError("2BP01", message, {
      detail: cascaded.map(({ part, cause }) => `${describe(part)} depends on ${describe(cause!)}`)
        .join("\n"),
      hint: "Add CASCADE to drop these as well.",
    });
  }
  const lines = cascaded.map(({ part }) => `drop cascades to ${describe(part)}`);
  if (lines.length === 1) backend.notice("NOTICE", "00000", lines[0]!);
  else {backend.notice("NOTICE", "00000", `drop cascades to ${lines.length} other objects`, {
      detail: lines.join("\n"),
    });}
}

/** The flags of `pg_class` that an object has set, each with the OID of its relation. */
function flagsSetBy(object: CatalogObject): [number, LingeringFlag][] {
  if (object.kind === "index") return [[object.parent, "hasindex"]];
  if (object.kind === "rule") return [[object.parent, "hasrules"]];
  if (object.kind === "trigger") return [[object.parent, "hastriggers"]];
  if (object.kind !== "constraint" || object.type !== "foreign") return [];
  return [[object.parent, "hastriggers"], [object.target, "hastriggers"]];
}

function keepFlags(backend: CommandContext, flags: [number, LingeringFlag][]): void {
  for (const [oid, flag] of flags) {
    const table = backend.catalog.find(oid);
    if (!table || !isTable(table) || table.lingering?.[flag]) continue;
    saveObject(backend, { ...table, lingering: { ...table.lingering, [flag]: true } });
  }
}

export function dropObjects(
  backend: CommandContext,
  roots: Part[],
  cascade: boolean | "silent",
): void {
  const { catalog, transaction } = backend;
  for (const root of roots) {
    const { copyOf } = catalog.get(root[0]);
    if (copyOf) {
      throw new SqlError(
        "2BP01",
        `cannot drop ${describePart(backend.names, root)} because ${
          describePart(backend.names, [copyOf])
        } requires it`,
      );
    }
  }
  const doomed = closure(backend, roots);
  const cascaded = doomed.filter(({ cause }) => cause);
  if (cascaded.length > 0 && cascade !== "silent") report(backend, roots, cascaded, cascade);
  // Event triggers see the latest drop of a statement first.
  backend.definitionLog?.dropped.unshift(...doomed.map(({ part, cause }) => ({
    part,
    original: roots.includes(part),
    normal: cause !== undefined,
  })));
  for (const { part: [oid, column, isDefault] } of doomed) {
    const object = catalog.find(oid)!;
    if (object.kind === "constraint" && object.type === "foreign") {
      transaction.lockTable(catalog.get(object.target), "access exclusive");
    } else if (object.kind === "statistics object") {
      transaction.lockTable(catalog.get(object.table), "share update exclusive");
    } else if (object.kind === "table" && object.bound) {
      transaction.lockTable(catalog.get(object.inherits![0]!), "access exclusive");
    }
    claimTable(backend, catalog.find(object.parent) ?? object, "DROP TABLE");
    if (isDefault) changeColumn(backend, oid, column!, { default: undefined });
    else if (column !== undefined) {
      const table = backend.catalog.get(oid);
      // The rows keep their values; see missing_values.ts.
      const hasRows = transaction.latest(heapOf(oid)) !== undefined;
      saveObject(backend, {
        ...table,
        ...hasRows && { missing: { ...table.missing, [column]: null } },
        columns: table.columns.with(column, {
          name: `........pg.dropped.${column + 1}........`,
          type: t.int4.oid,
          typmod: -1,
          dropped: true,
          formerType: table.columns[column]!.type,
        }),
      });
    } else {
      removeObject(backend, object);
      if (object.kind === "index") transaction.writes.clearIndex(oid);
      if (["table", "materialized view"].includes(object.kind)) transaction.writes.clear(oid);
      if (backend.database.activity.has(oid)) transaction.countsOf(oid).isRedefined = true;
    }
  }
  const columns = doomed.map(({ part }) => part).filter(([, column, isDefault]) =>
    column !== undefined && !isDefault
  );
  for (const oid of new Set(columns.map(([oid]) => oid))) reshapeStored(backend, catalog, oid);
  keepFlags(backend, doomed.flatMap(({ part: [oid] }) => flagsSetBy(catalog.find(oid)!)));
}

function checkDroppable(
  { catalog, names, creatingExtension }: CommandContext,
  object: CatalogObject,
  kind: ObjectKind,
): void {
  const actual = ["enum", "composite", "range", "base type"].includes(object.kind)
    ? "type"
    : object.kind;
  if (!isOfKind(object, kind)) {
    throw wrongKind(object, kind, `It is removed with DROP ${actual.toUpperCase()}.`);
  }
  if (!object.schema || !names.rights.owns(catalog.get(object.schema))) {
    names.rights.requireOwner(object);
  }
  const siblings = object.kind === "index" ? catalog.children(object.parent, "constraint") : [];
  const key = siblings.find((one) =>
    one.type !== "foreign" && "index" in one && one.index === object.oid
  );
  const isIdentity = object.kind === "sequence" && object.parent &&
    catalog.get(object.parent).columns[object.column!]!.identity;
  // An extension's own script may drop its members.
  const extension = object.installed?.by;
  const whole = key?.oid ?? (extension === creatingExtension ? undefined : extension);
  const owner = whole
    ? describePart(names, [whole])
    : isIdentity && describePart(names, [object.parent, object.column]);
  if (owner) {
    throw new SqlError(
      "2BP01",
      `cannot drop ${describePart(names, [object.oid])} because ${owner} requires it`,
      { hint: `It goes away when you drop ${owner}.` },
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
    refuseDroppingBuiltin(backend, reference);
    const object = unlessMissing(
      backend,
      ifExists,
      () => findObject(backend, reference, reference.kind),
      reference.table?.schema,
    );
    if (!object) continue;
    checkDroppable(
      backend,
      object,
      reference.kind,
    );
    if (concurrently) awaitUsers(backend, backend.catalog.get(object.parent), "all");
    roots.push([object.oid]);
  }
  dropObjects(backend, roots, cascade);
}

function empty(backend: CommandContext, table: Table): void {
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
  for (const table of tables) if (table.onCommit === "delete rows") empty(backend, table);
  dropObjects(
    backend,
    tables.filter(({ onCommit }) => onCommit === "drop").map(({ oid }) => [oid]),
    "silent",
  );
}

export function truncate(
  backend: CommandContext,
  { tables: names, cascade, restart }: Of<Definition, "truncate">,
): void {
  const { catalog } = backend;
  const tables = new Set(names.flatMap((name) => {
    const table = findTable(backend, name, "table");
    backend.names.rights.require(table, "truncate");
    refuseForeign(table, "truncating");
    if (!name.only || !table.partitionKey) {
      return name.only ? table : attachedTree(catalog, table);
    }
    throw new SqlError("42809", "cannot truncate only a partitioned table", {
      hint: "A partitioned table has no rows of its own. Leave out ONLY, or name the partitions.",
    });
  }));
  for (const table of tables) {
    claimTable(backend, table, "TRUNCATE");
    for (const child of referencesInto(catalog, table).map(({ parent }) => catalog.get(parent))) {
      if (tables.has(child)) continue;
      if (!cascade) {
        throw new SqlError(
          "0A000",
          "cannot truncate a table referenced in a foreign key constraint",
          {
            detail: `"${child.name}" has a foreign key to "${table.name}".`,
            hint: `Add "${child.name}" to the same TRUNCATE, or add CASCADE.`,
          },
        );
      }
      backend.notice("NOTICE", "00000", `truncate cascades to table "${child.name}"`);
      backend.names.rights.require(child, "truncate");
      tables.add(child);
    }
  }
  const effects = new Effects(backend);
  const triggers = [...tables].map((table) => new TableTriggers(backend, table));
  for (const each of triggers) backend.complete(each.beforeStatement("truncate"));
  for (const table of tables) {
    empty(backend, table);
    if (restart) {
      for (const sequence of catalog.children(table.oid, "sequence")) {
        backend.names.rights.requireOwner(sequence);
        alterSequence(backend, sequence, { restart: null });
      }
    }
  }
  if (backend.database.feed.isRecording) backend.recordTruncation([...tables], cascade, restart);
  for (const each of triggers) each.afterStatement(effects, "truncate");
  backend.complete(effects.finish());
}
