import { aclClassOf, ownerOf } from "../catalog/acl.ts";
import { Catalog } from "../catalog/catalog.ts";
import type { CatalogContext } from "../catalog/context.ts";
import { hasForeignKeys } from "../catalog/dependencies.ts";
import { wrongKind } from "../catalog/find_table.ts";
import { childrenOf, withDescendants } from "../catalog/inheritance.ts";
import { mentioning } from "../catalog/mentions.ts";
import { SYSTEM_COLUMNS } from "../analyzer/system_columns.ts";
import { columnIndex } from "../catalog/names.ts";
import {
  type CatalogObject,
  type EventTrigger,
  type Index,
  type InstalledExtension,
  isOfKind,
  isRelation,
  isTable,
  type Policy,
  type Publication,
  type Routine,
  type SearchConfiguration,
  type StatisticsObject,
  type Table,
} from "../catalog/objects.ts";
import { indexAccess } from "../executor/indexes.ts";
import { tableWriter } from "../executor/table_writer.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import type { Task } from "../state/wait.ts";
import { heapOf, Snapshot } from "../storage/versions.ts";
import type { Of } from "../syntax/ast.ts";
import type { Alteration, Definition } from "../syntax/statement_ast.ts";
import {
  addColumn,
  alterColumn,
  duplicateColumn,
  setKeyStatistics,
  statisticsTarget,
  type TypeChange,
} from "./alter_columns.ts";
import {
  changeColumn,
  claimTable,
  clash,
  findConstraint,
  findObject,
  placeFor,
  refuseWhileRead,
  rowsOf,
  saveObject,
  unlessMissing,
} from "./catalog_changes.ts";
import { addConstraints, validateForeignKey } from "./constraints.ts";
import type { CommandContext } from "./context.ts";
import { alterDomain } from "./domains.ts";
import { dropObjects } from "./drop.ts";
import { changeMembership, updateExtension } from "./extensions.ts";
import { alterForeign } from "./foreign_options.ts";
import {
  attachIndex,
  changeForChild,
  changeLineage,
  checkColumnChange,
  handDown,
  keepNewIndexes,
  refuseOtherSession,
  releaseChecks,
  releaseChecksOn,
} from "./inheritance.ts";
import { alterationLock, lockIndex, whileLocking } from "./lock_levels.ts";
import { changedOptions } from "./options.ts";
import { changeLargeObjectOwner, changeOwner } from "./ownership.ts";
import { savePolicy } from "./policies.ts";
import { changeMembers, withPublicationOptions } from "./publications.ts";
import { prepareRebinding } from "./retyping.ts";
import { roleOf } from "./roles.ts";
import { withRoutineClauses } from "./routines/routines.ts";
import { alterSequence } from "./sequences.ts";
import { setClusterIndex, setLogging, setReplicaIndex } from "./table_storage.ts";
import { checkColumns, reshapeStored } from "./tables.ts";
import { changeMappings } from "./text_search.ts";
import { setTableType, typedTablesFor } from "./typed_tables.ts";
import { addLabel, renameLabel } from "./types.ts";
import { checkViewOptions } from "./views.ts";
import {
  asColumnChange,
  keepNotNullNames,
  makeNotNullLocal,
  notNullColumnOf,
  refuseInheritedNotNull,
} from "./not_null.ts";
import { alterBuiltin } from "./builtins/changes.ts";
import { alterDerivedKey, refuseDerivedName } from "./derived_keys.ts";
import { isRelocatable } from "../catalog/extensions.ts";
import { collationKey } from "../catalog/collations.ts";
import { refreshVersion } from "./collations.ts";

export function checkSchemaName(name: string): void {
  if (name.startsWith("pg_")) {
    throw new SqlError("42939", `unacceptable schema name "${name}"`, {
      detail: 'Only the system\'s own schemas may begin with "pg_".',
    });
  }
}

/** An aggregate from before format 11 finds its parts by name. */
function checkNotInAggregate({ catalog }: CatalogContext, { oid, name }: CatalogObject): void {
  const parts = mentioning<Routine>(catalog, "aggregate").flatMap(({ aggregate }) =>
    aggregate!.oids ? [] : aggregate!.uses ?? []
  );
  if (parts.some(([part]) => part === oid || catalog.get(part).schema === oid)) {
    throw unsupported(`renaming "${name}" while an aggregate uses it`);
  }
}

/** A key constraint and its index share their name. */
function rename(backend: CommandContext, object: CatalogObject, name: string): void {
  const { rights, shared, catalog } = backend.names;
  if (object.kind === "schema") {
    checkSchemaName(name);
    rights.require(shared.currentDatabase, "create");
  } else if (object.schema && !catalog.isTemporary(object)) {
    rights.require(catalog.get(object.schema), "create");
  }
  checkNotInAggregate(backend, object);
  // An object's own name is taken too. Only triggers may keep theirs.
  const taken = name === object.name && object.kind !== "trigger" &&
    clash(backend, { ...object, oid: 0 }, object);
  if (taken) throw taken;
  if (object.kind === "rule" && name === "_RETURN" && catalog.get(object.parent).query) {
    throw new SqlError(
      "42710",
      `rule "${name}" for relation "${catalog.get(object.parent).name}" already exists`,
    );
  }

  if (object.kind === "collation") object = { ...object, key: collationKey(object) };
  const twin = object.kind === "index"
    ? indexAccess(backend, object).constraint
    : "index" in object && object.type !== "foreign" && backend.catalog.find(object.index);
  for (const each of twin ? [object, twin] : [object]) saveObject(backend, { ...each, name });
}

function moveToSchema(backend: CommandContext, object: CatalogObject, name: string): void {
  const { catalog } = backend;
  if (object.parent || !object.schema || catalog.isTemporary(object) || name === "pg_temp") {
    throw new SqlError("0A000", `cannot change schema of ${object.kind} "${object.name}"`);
  }
  checkNotInAggregate(backend, object);
  const { schema } = placeFor(backend, { schema: name, name: object.name });
  const isExtension = object.kind === "extension";
  if (isExtension && schema !== object.schema && !isRelocatable(object, backend.version)) {
    throw new SqlError("0A000", `extension "${object.name}" does not support SET SCHEMA`);
  }

  const members = isExtension
    ? mentioning(catalog, "extension member").filter((member) =>
      member.installed!.by === object.oid && member.schema !== 0
    )
    : [];
  const moved = [object, ...members].flatMap((whole) => [
    whole,
    ...catalog.children(whole.oid, "index"),
    ...catalog.children(whole.oid, "sequence"),
  ]);
  for (const each of moved) saveObject(backend, { ...each, schema });
}

function setFiring(
  backend: CommandContext,
  table: Table,
  { what, name, all, enabled }: Of<Alteration, "enable">,
): void {
  const { catalog, rights } = backend.names;
  const found = catalog.children(table.oid, what).filter((one) => one.name === (name ?? one.name));
  if (name && !found[0]) {
    const parent = { schema: catalog.get(table.schema).name, name: table.name };
    if (backend.findListed({ kind: what, name: { name }, table: parent }, undefined)) {
      throw unsupported(`enabling or disabling a single internal ${what}`);
    }
    throw new SqlError("42704", `${what} "${name}" for table "${table.name}" does not exist`);
  }
  for (const object of found) saveObject(backend, { ...object, enabled });
  if (!all || !hasForeignKeys(catalog, table.oid) && !table.skipsForeignKeys) return;
  rights.requireSuperuser("enable or disable system triggers");
  saveObject(backend, { ...table, skipsForeignKeys: !enabled });
}

/** Whether a change of tables also applies to a relation of another kind. */
function appliesTo({ kind }: Table, change: Alteration): boolean {
  const inner = change.kind === "alterColumn" ? change.change.kind : change.kind;
  const endsClustering = change.kind === "tableTraits" && "clusteredOn" in change.traits;
  return kind === "table" ||
    {
      composite: ["addColumn", "dropColumn", "type"],
      view: ["default"],
      "materialized view": ["hints", "options", "clusterOn"],
    }[kind].includes(endsClustering ? "clusterOn" : inner);
}

function alterStorage(
  backend: CommandContext,
  object: CatalogObject,
  change: Of<Alteration, "options" | "logging">,
): void {
  if (change.kind === "options" && object.kind === "publication") {
    return void saveObject(backend, withPublicationOptions(backend, object, change.options));
  }
  if (change.kind === "logging" && (object.kind === "table" || object.kind === "sequence")) {
    return setLogging(backend, object, change.unlogged);
  }
  if (change.kind === "logging" || !isRelation(object) || object.kind === "sequence") {
    throw wrongKind(object, "table");
  }
  const saved = saveObject(backend, {
    ...object,
    options: changedOptions(
      backend.version,
      object.kind === "table" && object.partitionKey ? "partitioned table" : object.kind,
      change.options,
      object.options,
    ),
  });
  if (saved.kind === "view") checkViewOptions(backend, saved);
}

function* alterTable(backend: CommandContext, table: Table, change: Alteration): Task {
  switch (change.kind) {
    case "attach":
    case "detach":
    case "inherit":
    case "disinherit":
      return yield* changeLineage(backend, table, change);
    case "ofType":
      return setTableType(backend, table, change.type);
    case "tableTraits":
      if (table.partitionKey && "clusteredOn" in change.traits) {
        throw new SqlError("0A000", "cannot mark index clustered in partitioned table");
      }
      return void saveObject(backend, { ...table, ...change.traits });
    case "addConstraint":
      return yield* addConstraints(backend, table.oid, [change.constraint]);
    case "clusterOn":
      return void setClusterIndex(backend, table, change.name);
    case "replicaIndex":
      return setReplicaIndex(backend, table, change.name);
    case "dropColumn":
      if (table.kind === "table" && SYSTEM_COLUMNS.has(change.name)) {
        throw new SqlError("0A000", `cannot drop system column "${change.name}"`);
      }
      return unlessMissing(
        backend,
        change.ifExists,
        () => dropObjects(backend, [[table.oid, columnIndex(table, change.name)]], change.cascade),
      );
    case "validate": {
      if (findConstraint(backend, table, change.name).notEnforced) {
        throw new SqlError("55000", "cannot validate NOT ENFORCED constraint");
      }
      const old = findConstraint(backend, table, change.name);
      const constraint = saveObject(backend, { ...old, valid: true });
      if (constraint.type !== "foreign" || old.valid) return;
      backend.transaction.lockTable(backend.catalog.get(constraint.target), "row share");
      return yield* validateForeignKey(backend, constraint, { isFirstCheck: true });
    }
    case "alterConstraint": {
      const constraint = findConstraint(backend, table, change.name);
      if (constraint.copyOf) {
        throw new SqlError(
          "55000",
          `cannot alter constraint "${constraint.name}" on relation "${table.name}"`,
        );
      }
      if (constraint.type !== "foreign") throw wrongKind(constraint, "foreign key constraint");
      const { deferral, enforced } = change;
      if (enforced === undefined || enforced === !constraint.notEnforced) {
        return void saveObject(backend, { ...constraint, ...deferral });
      }
      // The key is not enforced yet, so nothing else keeps parents from going while it is validated.
      const parents = withDescendants(backend.catalog, backend.catalog.get(constraint.target));
      for (const parent of parents) backend.transaction.lockTable(parent, "share row exclusive");
      return yield* validateForeignKey(
        backend,
        saveObject(backend, {
          ...constraint,
          ...deferral,
          notEnforced: !enforced,
          valid: enforced,
        }),
      );
    }
    case "enable":
      return setFiring(backend, table, change);
  }
}

function dropConstraint(
  backend: CommandContext,
  object: CatalogObject,
  { name, cascade }: { name: string; cascade: boolean },
): void {
  const constraint = findConstraint(backend, object, name);
  if (constraint.type === "foreign") {
    claimTable(backend, backend.catalog.get(constraint.target), "ALTER TABLE");
  }
  dropObjects(backend, [[constraint.oid]], cascade);
}

function* alterObject(backend: CommandContext, object: CatalogObject, change: Alteration): Task {
  switch (change.kind) {
    case "rename":
      return rename(backend, object, change.name);
    case "setSchema":
      return moveToSchema(backend, object, change.name);
    case "owner":
      return changeOwner(backend, object, roleOf(backend, change.role));
    case "statisticsTarget":
      return void saveObject(backend, {
        ...object as StatisticsObject,
        target: statisticsTarget(backend, change.target),
      });
    case "keyStatistics":
      if (object.kind !== "index") {
        throw new SqlError("0A000", "cannot refer to non-index column by number");
      }
      return setKeyStatistics(backend, object, change.column, change.target);
    case "foreignOptions":
      return alterForeign(backend, object, change);
    case "firing":
      return void saveObject(backend, { ...object as EventTrigger, enabled: change.enabled });
    case "mapping":
      return changeMappings(backend, object as SearchConfiguration, change);
    case "publish":
      return changeMembers(backend, object as Publication, change);
    case "options":
    case "logging":
      return alterStorage(backend, object, change);
    case "routine":
      return void saveObject(backend, withRoutineClauses(backend, object as Routine, change));
    case "attachIndex":
      return attachIndex(backend, object as Index, change.other);
    case "renameConstraint":
      return rename(backend, findConstraint(backend, object, change.name), change.to);
    case "dropConstraint":
      return unlessMissing(
        backend,
        change.ifExists,
        () => dropConstraint(backend, object, change),
      );
    case "policy":
      return savePolicy(backend, object as Policy, change);
    case "sequence":
      if (object.kind !== "sequence") throw wrongKind(object, "sequence");
      if (
        change.options.ownedBy && object.parent &&
        backend.catalog.get(object.parent).columns[object.column!]!.identity
      ) throw new SqlError("0A000", "cannot change ownership of identity sequence");
      return void alterSequence(backend, object, change.options);
    case "addValue":
    case "renameValue":
      if (object.kind !== "enum" || object.isShell) throw wrongKind(object, "enum");
      return change.kind === "addValue"
        ? addLabel(backend, object, change)
        : renameLabel(backend, object, change.name, change.to);
    case "renameColumn": {
      const error = isTable(object)
        ? duplicateColumn(object, change.to)
        : wrongKind(object, "table");
      if (error) throw error;
      const before = backend.catalog;
      checkColumns(
        backend,
        changeColumn(backend, object.oid, columnIndex(object as Table, change.name), {
          name: change.to,
        }),
      );
      return reshapeStored(backend, before, object.oid);
    }
    default:
      if (object.kind === "domain") return yield* alterDomain(backend, object, change);
      if (!isTable(object) || !appliesTo(object, change)) throw wrongKind(object, "table");
      yield* alterTable(backend, object, change);
  }
}

/** The changes that may rewrite a table. */
function changesColumn(change: Alteration): change is Of<Alteration, "addColumn" | "alterColumn"> {
  return change.kind === "addColumn" || change.kind === "alterColumn";
}

function* alterPart(backend: CommandContext, object: CatalogObject, change: Alteration): Task {
  if (object.kind === "index" && change.kind === "alterColumn" && change.change.kind === "hints") {
    const { statistics } = change.change.hints;
    if (statistics !== undefined) return setKeyStatistics(backend, object, change.name, statistics);
  }

  if (!changesColumn(change) || !isTable(object) || !appliesTo(object, change)) {
    yield* alterObject(backend, object, change);
  } else if (change.kind === "addColumn") yield* addColumn(backend, object, change);
  else yield* alterColumn(backend, object, columnIndex(object, change.name), change.change);
}

/** Under ONLY, a partitioned table can neither gain a NOT NULL that its partitions lack, nor leave a check to them. */
function checkWithoutPartitions(
  { catalog, version }: CommandContext,
  table: Table,
  change: Alteration,
): void {
  const hint = "Leave out ONLY.";
  const dropsCheck = change.kind === "dropConstraint" &&
    catalog.children(table.oid, "constraint").some(({ name, type }) =>
      name === change.name && type === "check"
    );
  if (dropsCheck && version < 18) {
    throw new SqlError(
      "42P16",
      "cannot remove constraint from only the partitioned table when partitions exist",
      { hint },
    );
  }

  const key = change.kind === "addConstraint" && change.constraint;
  if (!key || key.kind !== "key" || !key.primary) return;
  for (const child of childrenOf(catalog, table)) {
    const nullable = child.columns.find(({ name, notNull }) =>
      !notNull && key.columns.includes(name)
    );
    if (!nullable) continue;
    const problem = `column "${nullable.name}" of table "${child.name}" is not marked NOT NULL`;
    throw version >= 18
      ? new SqlError("XX000", problem)
      : new SqlError("42P16", "constraint must be added to child tables too", {
        detail: `The ${problem}.`,
        hint,
      });
  }
}

/** Refuses what would make a table differ from its parents, or with `skipsChildren` from its children. */
function checkHierarchyChange(
  backend: CommandContext,
  table: Table,
  change: Alteration,
  skipsChildren: boolean,
): void {
  if (skipsChildren && table.partitionKey) checkWithoutPartitions(backend, table, change);
  if (change.kind === "addColumn" && skipsChildren) {
    throw new SqlError("42P16", "column must be added to child tables too");
  }
  if (
    change.kind === "alterColumn" && change.change.kind === "notNull" && change.change.notNull &&
    skipsChildren && table.partitionKey && backend.version >= 18 &&
    !table.columns[columnIndex(table, change.name)]!.notNull
  ) {
    throw new SqlError("42P16", "constraint must be added to child tables too", {
      hint: "Leave out ONLY.",
    });
  }
  if (change.kind === "renameConstraint") {
    const constraint = findConstraint(backend, table, change.name);
    if (constraint.type !== "check" || constraint.noInherit) return;
    if (skipsChildren) {
      throw new SqlError(
        "42P16",
        `inherited constraint "${change.name}" must be renamed in child tables too`,
      );
    }
    if (constraint.copyOf) {
      throw new SqlError("42P16", `cannot rename inherited constraint "${change.name}"`);
    }
  }
  if (change.kind !== "alterColumn" || change.change.kind !== "notNull" || change.change.notNull) {
    return;
  }

  refuseInheritedNotNull(backend, table, change.name);
  if (skipsChildren && table.partitionKey && backend.version < 18) {
    throw new SqlError(
      "42P16",
      "cannot remove constraint from only the partitioned table when partitions exist",
      {
        hint: "Leave out ONLY.",
      },
    );
  }
}

function* alterHierarchy(
  backend: CommandContext,
  oid: number,
  change: Alteration,
  only = false,
  visited = new Set<number>(),
): Task {
  if (visited.has(oid)) return;
  const [target] = visited.add(oid);
  const object = backend.catalog.get(oid);
  const children = childrenOf(backend.catalog, object);
  backend.names.rights.requireOwner(object);
  refuseOtherSession(backend, object);
  checkColumnChange(backend, object, change, backend.catalog.get(target!));
  if (change.kind === "dropConstraint") releaseChecks(backend, object, change.name, only);
  const added = change.kind === "addConstraint" ? change.constraint : undefined;
  if (only && object.partitionKey && added?.kind === "foreign") {
    throw new SqlError(
      "42809",
      `cannot use ONLY for foreign key on partitioned table "${object.name}" referencing relation ` +
        `"${backend.names.relation(added.target).name}"`,
    );
  }
  if (only && children.length > 0 && added?.kind === "check" && !added.noInherit) {
    throw new SqlError("42P16", "constraint must be added to child tables too");
  }
  if (children.length > 0 && changesInheritedCheck(backend, object, change)) {
    const heirs = only ? children : withDescendants(backend.catalog, object);
    for (const heir of heirs) backend.names.rights.requireOwner(heir);
  }
  if (oid === target) checkHierarchyChange(backend, object, change, only && children.length > 0);
  if (change.kind === "dropColumn") releaseChecksOn(backend, object, change.name, only);
  const isSkipped = change.kind === "addColumn" && change.ifNotExists &&
    duplicateColumn(object, change.column.name);
  yield* alterPart(backend, object, change);
  if (isSkipped) return;
  for (const child of children) {
    // A partition gets the key itself, and any other child only its NOT NULL.
    if (added?.kind === "key" && added.primary && !only && !child.bound) {
      const notNull = { kind: "notNull", notNull: true } as const;
      for (const name of added.columns) {
        yield* alterHierarchy(backend, child.oid, { kind: "alterColumn", name, change: notNull });
      }
    }
    const next = changeForChild(
      backend,
      backend.catalog.get(oid),
      backend.catalog.get(child.oid),
      change,
    );
    if (next?.kind === "dropColumn" && only && !child.bound) {
      changeColumn(backend, child.oid, columnIndex(child, next.name), { inherited: false });
    } else if (next && !only) yield* alterHierarchy(backend, child.oid, next, false, visited);
    else if (
      next && next.kind !== "enable" &&
      (next.kind !== "alterColumn" || next.change.kind === "type" ||
        next.change.kind === "dropExpression" ||
        (next.change.kind === "notNull" && child.bound &&
          !child.columns[columnIndex(child, next.name)]!.notNull === next.change.notNull))
    ) {
      throw new SqlError("42P16", "column must be changed in child tables too");
    }
  }
}

/** Whether it adds, drops or renames a check that the tables below have too. */
function changesInheritedCheck(
  { catalog }: CommandContext,
  table: Table,
  change: Alteration,
): boolean {
  if (change.kind === "addConstraint") {
    return change.constraint.kind === "check" && !change.constraint.noInherit;
  }
  if (change.kind !== "dropConstraint" && change.kind !== "renameConstraint") return false;
  return catalog.children(table.oid, "constraint").some((constraint) =>
    constraint.name === change.name && constraint.type === "check" && !constraint.noInherit
  );
}

/** As in PostgreSQL, the parts of one statement run in passes: drops, types, new columns, keys, the rest. */
function pass(change: Alteration): number {
  const inner = change.kind === "alterColumn" ? change.change : change;
  if (
    inner.kind.startsWith("drop") || (inner.kind === "default" && !inner.expr) ||
    (inner.kind === "notNull" && !inner.notNull)
  ) return 0;
  if (inner.kind === "addConstraint") return inner.constraint.kind === "foreign" ? 4 : 3;
  return inner.kind === "type" ? 1 : inner.kind === "addColumn" ? 2 : 4;
}

/** The constraints of a new column may use what later parts of the statement add. */
function withSeparateConstraints(change: Alteration): Alteration[] {
  if (change.kind !== "addColumn" || change.ifNotExists) return [change];
  return [
    { ...change, column: { ...change.column, constraints: [] } },
    ...change.column.constraints.map((constraint) => ({
      kind: "addConstraint" as const,
      constraint,
    })),
  ];
}

function withOriginal(alteration: Alteration, original: Snapshot): Alteration {
  if (
    alteration.kind !== "alterColumn" || alteration.change.kind !== "type" ||
    !alteration.change.using
  ) return alteration;
  const change: TypeChange = { ...alteration.change, original };
  return { ...alteration, change };
}

function mayReadRows(change: Alteration): boolean {
  return changesColumn(change) ||
    ["addConstraint", "alterConstraint", "validate", "inherit"].includes(change.kind);
}

export function* alter(
  backend: CommandContext,
  { object: reference, ifExists, alterations }: Of<Definition, "alter">,
): Task {
  const [first] = alterations;
  if (reference.kind === "large object" && first?.kind === "owner") {
    return changeLargeObjectOwner(backend, reference.name.name, roleOf(backend, first.role));
  }
  if (first?.kind === "refreshVersion") return refreshVersion(backend, reference.name);
  const builtin = backend.findBuiltin(reference);
  if (builtin) return alterBuiltin(backend, builtin, alterations);

  const object = unlessMissing(backend, ifExists, () => findObject(backend, reference));
  if (!object) return;
  // Anyone may name the present owner again, except of a relation.
  const keepsOwner = first?.kind === "owner" && alterations.length === 1 &&
    aclClassOf(object) !== "table" && object.kind !== "sequence" && object.kind !== "index" &&
    roleOf(backend, first.role).oid === ownerOf(backend.catalog, object);
  if (keepsOwner && !backend.names.rights.owns(object) && isOfKind(object, reference.kind)) return;

  backend.names.rights.requireOwner(object);
  if (
    reference.kind === "table" || (reference.kind === "index" && first?.kind === "rename")
      ? object.kind === "composite"
      : !isOfKind(object, reference.kind)
  ) throw wrongKind(object, reference.kind);
  // A database that the server starts with is not in the catalog until it is changed.
  if (object.kind === "database" && first?.kind === "owner") {
    return changeOwner(backend, object, roleOf(backend, first.role));
  }
  if (first?.kind === "extensionMember") return changeMembership(backend, object, first);
  if (first?.kind === "updateExtension") {
    return updateExtension(backend, object as InstalledExtension, first.version);
  }
  if (object.kind === "table" && object.detaching) {
    throw new SqlError(
      "55000",
      `cannot alter partition "${object.name}" with an incomplete detach`,
      {
        hint: "A detach was interrupted. Finish it with ALTER TABLE ... DETACH PARTITION ... " +
          "FINALIZE.",
      },
    );
  }
  const mode = alterationLock(object, alterations);
  claimTable(backend, object, "ALTER TABLE", mode);
  const changesOnlyName = first?.kind.startsWith("rename") || first?.kind === "setSchema";
  if (!changesOnlyName) refuseWhileRead(backend, object.oid, "ALTER TABLE");
  if (mode === "access exclusive" && object.kind === "index") lockIndex(backend, object);
  else if (object.parent && !object.schema) {
    backend.transaction.lockTable(backend.catalog.get(object.parent), mode);
  }

  const work = whileLocking(
    backend,
    mode,
    alterAll(backend, object, alterations, reference.name.only),
  );
  if (object.kind === "domain" || first?.kind === "attach" || first?.kind === "detach") {
    return yield* work;
  }
  if (object.kind !== "table" || !alterations.some(mayReadRows)) return backend.complete(work);

  // Other sessions run while rows are read, and must not change a table whose turn has yet to come.
  for (const table of withDescendants(backend.catalog, object)) {
    backend.transaction.lockTable(table, mode);
  }
  yield* work;
}

function* alterAll(
  backend: CommandContext,
  object: CatalogObject,
  alterations: Alteration[],
  only: boolean | undefined,
): Task {
  keepNotNullNames(backend, object.oid);
  const rebind = prepareRebinding(backend, object, alterations);
  const firstNewOid = backend.database.next.oid;
  const original = new Snapshot(backend.database.forest, backend.transaction.writes.freeze());
  const parts = alterations[1] ? alterations.flatMap(withSeparateConstraints) : alterations;
  for (const change of parts.toSorted((a, b) => pass(a) - pass(b))) {
    const current = backend.catalog.get(object.oid);
    refuseDerivedName(backend, current, change);
    if (alterDerivedKey(backend, current, change)) continue;

    const part = asColumnChange(backend, current, change);
    if (!part) continue;
    for (
      const { oid } of [object, ...typedTablesFor(backend, backend.catalog.get(object.oid), part)]
    ) {
      yield* alterHierarchy(backend, oid, withOriginal(part, original), only);
    }
    const declared = notNullColumnOf(change);
    if (declared !== undefined) makeNotNullLocal(backend, object.oid, declared);
  }
  if (object.kind === "trigger") yield* handDown(backend, object.parent);
  if (object.kind !== "table") return;
  yield* rebind();
  if (only) keepNewIndexes(backend, object.oid, firstNewOid);
  yield* handDown(backend, object.oid);
  keepNotNullNames(backend, object.oid);
  const [first] = alterations;
  if (first!.kind === "detach") return;
  const changed = first!.kind === "attach" ? backend.names.relation(first!.other).oid : object.oid;
  for (const table of withDescendants(backend.catalog, backend.catalog.get(changed))) {
    claimTable(backend, table, "ALTER TABLE", backend.definitionLock);
    if (
      !alterations.some(({ kind }) => /^(?:add|alterColumn|validate|attach|inherit)/.test(kind))
    ) continue;
    if (!backend.transaction.latest(heapOf(table.oid))) continue;
    const old = Catalog.of(original, backend.catalog.builtins), before = old.get(table.oid);
    // Columns that were added without a rewrite have one value, which has been checked.
    const additions = alterations.filter(({ kind }) => kind !== "dropColumn");
    if (
      before.layout === table.layout &&
      table.columns.length === before.columns.length + additions.length &&
      additions.every((one) => one.kind === "addColumn" && one.column.constraints.length === 0)
    ) continue;
    const hasSameRows =
      original.writes.get(table.oid) === backend.transaction.writes.current.get(table.oid);
    if (hasSameRows && !hasNewChecks(old, backend.catalog, table.oid)) continue;
    const writer = tableWriter(backend, table);
    for (const values of rowsOf(backend, table.oid)) {
      writer.revalidate(values);
      if (--backend.scheduler.fuel < 0) yield* backend.scheduler.pause();
    }
  }
}

/** Whether a table has a NOT NULL or a CHECK that its rows have not passed under an earlier catalog. */
function hasNewChecks(old: Catalog, catalog: Catalog, oid: number): boolean {
  const [before, after] = [old.get(oid), catalog.get(oid)];
  const isSame = (column: Table["columns"][number], i: number) => {
    const known = before.columns[i];
    if (!known || (column.generated && column.default !== known.default)) return false;
    return !column.notNull ||
      (known.notNull && (!known.notNullTraits?.notValid || column.notNullTraits?.notValid));
  };
  return !after.columns.every(isSame) ||
    catalog.children(oid, "constraint").some((one) =>
      one.type === "check" && old.find(one.oid) !== one
    );
}
