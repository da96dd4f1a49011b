// Linking tables into a hierarchy, and keeping children in step with their parents.
import { RULE_ROWS } from "../analyzer/rules.ts";
import type { CatalogContext } from "../catalog/context.ts";
import { findTable, wrongKind } from "../catalog/find_table.ts";
import {
  childrenOf,
  columnMap,
  descendsFrom,
  isAtOrBelow,
  parentsOf,
  withDescendants,
} from "../catalog/inheritance.ts";
import {
  type CatalogObject,
  type Column,
  type Constraint,
  type Index,
  liveColumns,
  ownsIndex,
  type Table,
  type Trigger,
} from "../catalog/objects.ts";
import { recorded } from "../catalog/recorded.ts";
import { constraintDefinition, indexDefinition } from "../deparser/definitions.ts";
import { partitionConstraint } from "../deparser/partition_bounds.ts";
import { rowDefinition } from "../deparser/stored.ts";
import { indexAccess } from "../executor/indexes.ts";
import { sameStructure } from "../plan/expr.ts";
import { firstRepeat } from "../refusals.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import type { Task } from "../state/wait.ts";
import type { Name, Of } from "../syntax/ast.ts";
import type { Lineage } from "../syntax/partitions.ts";
import type { Alteration, ColumnDefinition } from "../syntax/statement_ast.ts";
import { sourcedExpression, tableConstraint } from "../syntax/table_elements.ts";
import { baseOf } from "../types/identity.ts";
import { claimTable, findOwnTable, removeObject, saveObject } from "./catalog_changes.ts";
import { addConstraints, validateForeignKey } from "./constraints.ts";
import type { CommandContext } from "./context.ts";
import { removingPartition } from "./detach.ts";
import { copyColumn, copyIndex } from "./like.ts";
import { checkUniqueKeys, storeBound, storeKey, validateBounds } from "./partitions.ts";
import { storeRowCondition } from "./rules.ts";
import { differentKind } from "./generated_columns.ts";
import { keepNotNullNames, keepsNotNull, yieldNotNulls } from "./not_null.ts";
import { findComposite } from "./typed_tables.ts";
import { claimName } from "../deparser/printer.ts";
import { parsePrinted } from "../analyzer/printed_sql.ts";
import { isSerial } from "./serial_types.ts";

export function inheritedColumn(
  backend: CommandContext,
  parent: Table,
  index: number,
): ColumnDefinition {
  return {
    ...copyColumn(
      backend,
      parent,
      index,
      new Set(["defaults", "generated", "storage", "compression"]),
    ),
    inherited: true,
    ...parent.columns[index]!.notNullTraits?.noInherit && { notNull: false },
  };
}

const VALUE_SOURCES = ["generated", "default", "identity"] as const;

/** Checks two definitions of a column, by the pair of their sources of values. `old` is from a parent. */
function checkGeneration(
  { version }: CommandContext,
  old: ColumnDefinition,
  column: ColumnDefinition,
  isOverridden: boolean,
): void {
  if (!old.generated && !column.generated) return;

  const subject = `column "${column.name}"`;
  const source = VALUE_SOURCES.find((clause) => column[clause]);
  const areBothGenerated = Boolean(old.generated && column.generated);
  if (areBothGenerated && !old.virtual !== !column.virtual) {
    throw differentKind(column.name, old.virtual, "42611");
  }

  // Since version 16, being generated is inherited, but the expression may be replaced.
  const isReplaceable = areBothGenerated && version >= 16;
  switch (column.inherited ? "parent" : source) {
    case "default":
    case "identity":
      throw new SqlError(
        "42611",
        `${subject} inherits from generated column but specifies ${source}`,
      );
    case "generated":
      if (isReplaceable || (version < 16 && !old.generated)) return;
      throw new SqlError("42611", `child ${subject} specifies generation expression`, {
        hint: old.generated
          ? undefined
          : "Make the column generated in the parent too, or in neither.",
      });
    case "parent":
      if (old.generated?.sql === column.generated?.sql || (isReplaceable && isOverridden)) return;
      throw isReplaceable
        ? new SqlError("42611", `${subject} inherits conflicting generation expressions`, {
          hint: "Write the column's GENERATED clause in this table to settle it.",
        })
        : new SqlError("42804", `inherited ${subject} has a generation conflict`);
  }
}

/** Two definitions of a column must agree in as much as both say about its storage. */
function checkSameStorage(
  { names, version }: CommandContext,
  old: ColumnDefinition,
  column: ColumnDefinition,
): void {
  if (!(old.storage ?? column.storage ?? column.compression)) return;

  const { oid, length } = baseOf(names.type(old.type));
  const usual = recorded("types", version).find((row) => row.oid === oid)?.storage ??
    (length < 0 ? "x" : "p");
  const letter = ({ storage }: ColumnDefinition) => storage === "extended" ? "x" : storage?.[0];
  const settings = [
    {
      subject: "column",
      trait: "compression method",
      values: [old.compression, column.compression],
    },
    {
      subject: column.inherited ? "inherited column" : "column",
      trait: "storage parameter",
      values: [letter(old) ?? usual, letter(column) ?? (column.hasCopiedStorage && usual)],
    },
  ];
  for (const { subject, trait, values: [first, second] } of settings) {
    if (!first || !second || first === second) continue;
    throw new SqlError("42804", `${subject} "${column.name}" has a ${trait} conflict`, {
      detail: `Give it the same ${trait} in each definition.`,
    });
  }
}

/** The columns of a new table: those of its parents, merged with its own. */
export function mergeColumns(
  backend: CommandContext,
  { parents = [], type }: Lineage,
  own: ColumnDefinition[],
): ColumnDefinition[] {
  const sources = type
    ? [findComposite(backend, type)]
    : parents.map((name) => findTable(backend, name, "table"));
  const inherited = sources.flatMap((parent) =>
    liveColumns(parent).map((i) => inheritedColumn(backend, parent, i))
  );
  const repeated = firstRepeat(own.filter(({ isOption }) => isOption).map(({ name }) => name));
  if (repeated) throw new SqlError("42701", `column "${repeated}" specified more than once`);

  const merged: ColumnDefinition[] = [];
  for (const column of [...inherited, ...own]) {
    const at = merged.findIndex((other) => other.inherited && other.name === column.name);
    const old = merged[at];
    if (column.isOption) {
      if (!old) throw new SqlError("42703", `column "${column.name}" does not exist`);
      if (column.identity) {
        throw new SqlError(
          "0A000",
          `identity columns are not supported on ${type ? "typed tables" : "partitions"}`,
        );
      }
      if (type && column.generated) {
        throw new SqlError("0A000", "generated columns are not supported on typed tables");
      }
      if (backend.version < 16 && (column.generated || old.generated)) {
        throw unsupported("a generated column in a partition");
      }
      checkGeneration(backend, old, column, false);
      merged[at] = {
        ...old,
        default: column.default ?? old.default,
        generated: column.generated ?? old.generated,
        notNull: old.notNull || column.notNull,
      };
      continue;
    }
    if (!old) {
      merged.push(column);
      continue;
    }
    const moving = own.indexOf(column) === at ? "" : "moving and ";
    const message = column.inherited
      ? `merging multiple inherited definitions of column "${column.name}"`
      : `${moving}merging column "${column.name}" with inherited definition`;
    backend.notice(
      "NOTICE",
      "00000",
      message,
      moving && !column.inherited
        ? { detail: "The column takes the place that it has in the parent." }
        : {},
    );
    checkGeneration(
      backend,
      old,
      column,
      own.some(({ name, generated }) => name === column.name && generated),
    );
    checkSameStorage(backend, old, column);
    const conflicts = column.inherited && old.default && column.default &&
      old.default.sql !== column.default.sql;
    if (
      conflicts && !own.some((one) => one.name === column.name && (one.default || isSerial(one)))
    ) {
      throw new SqlError("42611", `column "${column.name}" inherits conflicting default values`, {
        hint: "Write the column's DEFAULT in this table to settle it.",
      });
    }
    merged[at] = {
      ...old,
      ...column,
      default: isSerial(column) ? column.default : column.default ?? old.default,
      inherited: column.inherited,
      notNull: old.notNull || column.notNull,
    };
  }
  return type ? merged.map((column) => ({ ...column, inherited: false })) : merged;
}

function columnsByName({ columns }: Table): Map<string, Column> {
  return new Map(columns.filter(({ dropped }) => !dropped).map((column) => [column.name, column]));
}

/** The guarantees that a column gives, each with the complaint about a child that lacks it. */
function guaranteesOf(
  backend: CommandContext,
  table: Table,
  column: Column,
  child: Table,
): Map<string, string> {
  const { name, generated } = column;
  const subject = `column "${name}" in child table`;
  const different = (trait: string) =>
    `child table "${child.name}" has different ${trait} for column "${name}"`;
  const guarantees = new Map<string, string>();

  if (generated) guarantees.set("generated", `${subject} must be a generated column`);
  else if (backend.version >= 16) {
    guarantees.set("writable", `${subject} must not be a generated column`);
  }
  if (generated && backend.version < 16) {
    guarantees.set(
      `equals ${rowDefinition(backend, column.default!, table, false)}`,
      `${subject} has a conflicting generation expression`,
    );
  }
  guarantees.set(`type ${column.type} ${column.typmod}`, different("type"));
  guarantees.set(`collation ${column.collation}`, different("collation"));
  if (column.notNull && (table === child || !column.notNullTraits?.noInherit)) {
    guarantees.set("not null", `${subject} must be marked NOT NULL`);
  }
  return guarantees;
}

/** A child has its parent's columns with all their guarantees, and a partition has no other columns. */
function checkColumnsMatch(
  backend: CommandContext,
  parent: Table,
  child: Table,
  isPartition: boolean,
): void {
  const above = columnsByName(parent);
  const below = columnsByName(child);
  const names = [...isPartition ? below.keys() : [], ...above.keys()];
  const unpaired = names.find((name) => above.has(name) !== below.has(name));
  if (unpaired !== undefined) {
    throw new SqlError(
      "42804",
      above.has(unpaired)
        ? `child table is missing column "${unpaired}"`
        : `table "${child.name}" contains column "${unpaired}" not found in parent "${parent.name}"`,
    );
  }

  for (const [name, column] of above) {
    const heir = below.get(name)!;
    const given = guaranteesOf(backend, child, heir, child);
    for (const [guarantee, complaint] of guaranteesOf(backend, parent, column, child)) {
      if (!given.has(guarantee)) throw new SqlError("42804", complaint);
    }
    if (!column.virtual !== !heir.virtual) throw differentKind(name, column.virtual, "42804");
  }
}

/** A temporary table may inherit from a permanent one, but partitions are all of one kind. */
function checkPersistence(
  { catalog }: CatalogContext,
  parent: Table,
  child: Table,
  verb: "create" | "attach" | "inherit",
): void {
  const [ofParent, ofChild] = [parent, child].map((table) =>
    catalog.isTemporary(table) ? "temporary" : "permanent"
  );
  if (ofParent === ofChild) return;

  if (verb !== "inherit") {
    throw new SqlError(
      "42809",
      `cannot ${verb} a ${ofChild} relation as partition of ${ofParent} relation "${parent.name}"`,
    );
  }
  if (ofParent === "temporary") {
    throw new SqlError("42809", `cannot inherit from temporary relation "${parent.name}"`);
  }
}

export function refuseOtherSession({ names }: CatalogContext, table: Table): void {
  if (names.isOfOtherSession(table)) {
    throw new SqlError("0A000", "cannot alter temporary tables of other sessions");
  }
}

function* link(backend: CommandContext, parent: Table, child: Table, node: Lineage["bound"]): Task {
  const { catalog } = backend;
  const parentLock = node ? backend.definitionLock : "share update exclusive";
  claimTable(backend, parent, "ALTER TABLE", parentLock);
  claimTable(backend, child, "ALTER TABLE");
  if (withDescendants(catalog, child).includes(parent)) {
    throw new SqlError("42P07", "circular inheritance not allowed");
  }
  if (child.bound) throw new SqlError("42809", `"${child.name}" is already a partition`);
  if (child.inherits?.includes(parent.oid)) {
    throw new SqlError("42P07", `relation "${parent.name}" would be inherited from more than once`);
  }
  if (
    node
      ? child.inherits?.length || !child.partitionKey && childrenOf(catalog, child)[0]
      : parent.partitionKey || parent.bound || child.partitionKey
  ) {
    throw new SqlError("42809", "cannot mix partitioning and inheritance");
  }
  const identity = node && backend.version >= 17 &&
    child.columns.find((one) => one.identity && !one.dropped);
  if (identity) {
    throw new SqlError(
      "55000",
      `table "${child.name}" being attached contains an identity column "${identity.name}"`,
      {
        detail: "Drop the identity of this column before you attach the table.",
      },
    );
  }
  const inward = node &&
    catalog.children(parent.oid, "constraint").find((key) =>
      key.type === "foreign" &&
      withDescendants(catalog, child).some(({ oid }) => oid === key.target)
    );
  if (inward) {
    throw new SqlError(
      "0A000",
      `cannot attach table "${child.name}" as a partition because it is referenced by foreign key "${inward.name}"`,
    );
  }
  checkColumnsMatch(backend, parent, child, node !== undefined);
  saveObject(backend, {
    ...child,
    inherits: [...child.inherits ?? [], parent.oid],
    bound: node && storeBound(backend, parent, child.name, node),
  });
  // Statements that were planned for the parent must notice its new child.
  const lingering = { ...parent.lingering, hassubclass: true } as const;
  saveObject(backend, { ...parent, layout: backend.database.newOid(), lingering }, parentLock);
  if (node) yield* validateBounds(backend, parent, child.oid);
  yield* handDown(backend, parent.oid, [backend.catalog.get(child.oid)]);
}

function belongings({ catalog }: CatalogContext, oid: number) {
  return [
    ...catalog.children(oid, "constraint"),
    ...catalog.children(oid, "index"),
    ...catalog.children(oid, "trigger"),
  ];
}

function unlink(backend: CommandContext, parent: Table, child: Table): void {
  if (!child.inherits?.includes(parent.oid)) {
    throw new SqlError(
      "42P01",
      `relation "${parent.name}" is not a parent of relation "${child.name}"`,
    );
  }
  saveObject(backend, { ...parent, layout: backend.database.newOid() }, "share update exclusive");
  claimTable(backend, child, "ALTER TABLE");
  const others = parentsOf(backend.catalog, child).filter(({ oid }) => oid !== parent.oid);
  const stillInherited = new Set(others.flatMap(({ columns }) => columns.map(({ name }) => name)));
  const columns = child.columns.map((column) =>
    stillInherited.has(column.name) ? column : { ...column, inherited: false }
  );
  saveObject(backend, {
    ...child,
    columns,
    bound: undefined,
    detaching: undefined,
    inherits: child.inherits.filter((oid) => oid !== parent.oid),
  });
  for (
    const object of belongings(backend, child.oid).filter(({ copyOf }) =>
      copyOf && backend.catalog.get(copyOf).parent === parent.oid
    )
  ) {
    if (object.kind !== "trigger") saveObject(backend, { ...object, copyOf: undefined });
    else {
      const { catalog } = backend;
      const tables = withDescendants(catalog, catalog.get(child.oid));
      for (const one of tables.flatMap(({ oid }) => catalog.children(oid, "trigger"))) {
        if (descendsFrom(catalog, one.oid, [object.oid])) removeObject(backend, one);
      }
    }
  }
}

export function applyLineage(
  backend: CommandContext,
  oid: number,
  { parents = [], bound, partitionKey }: Lineage,
): void {
  const table = backend.catalog.get(oid);
  if (partitionKey) {
    saveObject(backend, { ...table, partitionKey: storeKey(backend, table, partitionKey) });
  }
  for (const name of parents) {
    const parent = findOwnTable(backend, name, "table");
    checkPersistence(backend, parent, table, bound ? "create" : "inherit");
    backend.complete(link(backend, parent, backend.catalog.get(oid), bound));
  }
}

/** The end of DETACH CONCURRENTLY. Returns the condition of the check that takes the place of the bound, if one does. */
function finishDetaching(backend: CommandContext, parent: Table, child: Table): string | undefined {
  if (!child.detaching) {
    throw new SqlError("55000", `cannot complete detaching partition "${child.name}"`, {
      detail: "No DETACH ... CONCURRENTLY is waiting to be finished.",
    });
  }
  return parent.partitionKey?.strategy === "hash"
    ? undefined
    : partitionConstraint(backend, child, true);
}

export function* changeLineage(
  backend: CommandContext,
  table: Table,
  { kind, other: name, bound, mode }: Of<
    Alteration,
    "attach" | "detach" | "inherit" | "disinherit"
  >,
): Task {
  const other = findTable(backend, name, "table");
  if (kind === "attach" || kind === "inherit") backend.names.rights.requireOwner(other);
  const [parent, original] = kind === "attach" || kind === "detach"
    ? [table, other]
    : [other, table];
  if (kind === "disinherit" && original.bound) {
    throw new SqlError("42809", "cannot change inheritance of a partition");
  }
  if (kind === "detach" && !parent.partitionKey) {
    throw new SqlError("42P17", `table "${parent.name}" is not partitioned`);
  }
  keepNotNullNames(backend, original.oid);
  const child = backend.catalog.get(original.oid);
  if (kind === "detach" || kind === "disinherit") {
    const check = mode && finishDetaching(backend, parent, child);
    yield* removingPartition(
      backend,
      parent,
      child,
      "access exclusive",
      () => unlink(backend, parent, child),
    );
    if (check) {
      yield* addConstraints(backend, child.oid, [
        parsePrinted(`CHECK (${check})`, tableConstraint, backend.version)!,
      ]);
    }
    return;
  }
  const [needed, own] = [parent, child].map(({ oid }) =>
    backend.catalog.children(oid, "constraint")
  );
  const missing = needed!.find((one) =>
    one.type === "check" && !one.noInherit && !own!.some(({ name }) => name === one.name)
  );
  if (missing) throw new SqlError("42804", `child table is missing constraint "${missing.name}"`);
  checkPersistence(backend, parent, child, kind);
  yield* link(backend, parent, child, bound);
  if (bound) yieldNotNulls(backend, child.oid);
}

/** A definition without the names of the object and its table. */
function shapeOf(backend: CommandContext, one: Constraint | Index): string {
  return one.kind === "index"
    ? indexDefinition(backend, one).replace(/INDEX .*? USING/s, "")
    : constraintDefinition(backend, { ...one, valid: true });
}

/** A name that the child already uses gets a number since version 18, and is generated afresh before that. */
function nameOfCopy(
  { version }: CatalogContext,
  name: string | undefined,
  siblings: CatalogObject[],
): string | undefined {
  const taken = new Set(siblings.map((one) => one.name));
  if (name === undefined || !taken.has(name)) return name;
  return version >= 18 ? claimName(taken, name) : undefined;
}

/** The child's own constraint or index with the same definition, or else a new one. */
function* counterpart(
  backend: CommandContext,
  original: Constraint | Index,
  child: Table,
): Task<CatalogObject> {
  const define = (one: Constraint | Index) => shapeOf(backend, one);
  const candidates = () => backend.catalog.children(child.oid, original.kind);
  const name =
    original.kind === "constraint" && (original.type === "check" || original.type === "foreign")
      ? original.name
      : undefined;
  const isCheck = original.kind === "constraint" && original.type === "check";
  const known = candidates().find((one) =>
    (isCheck ? one.name === name : !one.copyOf) && define(one) === define(original)
  );
  const unproven = isCheck && original.valid &&
    backend.catalog.children(child.oid, "constraint").some((other) =>
      other.name === name && !other.valid
    );
  if (known && unproven) {
    throw new SqlError(
      "42P17",
      `constraint "${name}" conflicts with NOT VALID constraint on relation "${child.name}"`,
    );
  }
  if (known) return isCheck && !known.copyOf ? { ...known, local: true } : known;
  if (original.kind === "index") yield* copyIndex(backend, original, child.oid);
  else {
    yield* addConstraints(backend, child.oid, [{
      ...parsePrinted(define(original), tableConstraint, backend.version)!,
      notValid: !original.valid,
      name: isCheck ? name : nameOfCopy(backend, name, candidates()),
    }]);
  }
  return candidates().at(-1)!;
}

function isIncomplete({ catalog }: CatalogContext, one: Constraint | Index): boolean | undefined {
  return one.kind === "index"
    ? one.incomplete
    : ownsIndex(one) && catalog.get<Index>(one.index).incomplete;
}

/** Keeps the keys that ALTER TABLE ONLY has just added from being handed down. */
export function keepNewIndexes(backend: CommandContext, oid: number, firstNewOid: number): void {
  const { catalog } = backend;
  if (!childrenOf(catalog, catalog.get(oid))[0]?.bound) return;
  for (const index of catalog.children(oid, "index")) {
    if (index.oid >= firstNewOid) saveObject(backend, { ...index, incomplete: true });
  }
}

/** For each partition that lacks its part of an index, the indexes of this name that could become that part. */
function vacanciesOf(backend: CommandContext, parent: Index, name: string): Index[][] {
  const { catalog } = backend;
  const isKey = (index: Index) => indexAccess(backend, index).constraint !== undefined;
  // An index serves both directions, so those of the keys need not agree.
  const ascendingShape = (index: Index) =>
    shapeOf(backend, {
      ...index,
      keys: index.keys.map((key) => ({ ...key, descending: false, nullsFirst: false })),
    });
  const shape = ascendingShape(parent);
  const fits = (index: Index) =>
    index.name === name && !index.copyOf && (isKey(index) || !isKey(parent)) &&
    ascendingShape(index) === shape;

  return childrenOf(catalog, catalog.get(parent.parent)).filter(({ bound }) => bound)
    .map(({ oid }) => catalog.children(oid, "index"))
    .filter((indexes) => indexes.every(({ copyOf }) => copyOf !== parent.oid))
    .map((indexes) => indexes.filter(fits));
}

export function attachIndex(backend: CommandContext, parent: Index, name: Name): void {
  const named = backend.names.relation(name);
  backend.names.rights.requireOwner(named);

  const vacancies = vacanciesOf(backend, parent, named.name);
  const index = vacancies.flat().find(({ oid }) => oid === named.oid);
  if (index) {
    const [parentKey, key] = [parent, index].map((each) => indexAccess(backend, each).constraint);
    saveObject(backend, { ...parent, incomplete: vacancies.length > 1 });
    saveObject(backend, { ...index, copyOf: parent.oid }, "access exclusive");
    if (parentKey) saveObject(backend, { ...key!, copyOf: parentKey.oid });
  } else if (named.kind !== "index") {
    throw wrongKind(named, "index");
  } else if (named.copyOf !== parent.oid) {
    throw new SqlError(
      "55000",
      `cannot attach index "${named.name}" as a partition of index "${parent.name}"`,
    );
  }
}

function copyTrigger(
  backend: CommandContext,
  original: Trigger,
  child: Table,
  old: Trigger | undefined,
): void {
  const parent = backend.catalog.get(original.parent);
  const map = columnMap(child, parent);
  const when = original.when &&
    storeRowCondition(
      backend,
      child,
      RULE_ROWS.update,
      parsePrinted(
        rowDefinition(backend, original.when, parent, false, RULE_ROWS.update),
        sourcedExpression,
        backend.version,
      ),
    );
  saveObject(backend, {
    ...original,
    oid: old?.oid ?? backend.database.newOid(),
    parent: child.oid,
    columns: original.columns.map((i) => map[i]!),
    when,
    enabled: (old ?? original).enabled,
    copyOf: original.oid,
  });
}

function* handDownTo(
  backend: CommandContext,
  original: Constraint | Index | Trigger,
  child: Table,
): Task {
  const copy = belongings(backend, child.oid).find(({ copyOf }) => copyOf === original.oid);
  if (original.kind === "trigger") {
    if (original.forEachRow) copyTrigger(backend, original, child, copy as Trigger | undefined);
  } else if (!copy) {
    refuseOtherSession(backend, child);
    if (!isIncomplete(backend, original)) {
      saveObject(backend, {
        ...yield* counterpart(backend, original, child),
        copyOf: original.oid,
      });
    }
  } else if (original.kind === "constraint" && copy.kind === "constraint" && !ownsIndex(original)) {
    const { deferrable, deferred, notEnforced } = original,
      { name } = original.type === "check" ? original : copy;
    const valid = !notEnforced && (copy.valid || original.valid);
    const changed = { ...copy, name, deferrable, deferred, notEnforced, valid };
    if (!sameStructure(changed, copy)) saveObject(backend, changed);
    if (changed.type === "foreign" && copy.notEnforced && !notEnforced) {
      yield* validateForeignKey(backend, changed);
    }
  }
}

/** Gives the tables below a table its checks, and partitions also its keys, indexes and row triggers. */
export function* handDown(backend: CommandContext, oid: number, children?: Table[]): Task {
  const parent = backend.catalog.get(oid);
  if (parent.partitionKey) checkUniqueKeys(backend, parent);
  for (const child of children ?? childrenOf(backend.catalog, parent)) {
    for (const original of belongings(backend, oid)) {
      if (
        child.bound ||
        (original.kind === "constraint" && original.type === "check" && !original.noInherit)
      ) yield* handDownTo(backend, original, child);
    }
    yield* handDown(backend, child.oid);
  }
}

/** Before a check is dropped, frees the copies that stay: those that a child also defined, or with ONLY all. */
export function releaseChecks(
  backend: CommandContext,
  table: Table,
  name: string,
  only: boolean,
): void {
  const { catalog } = backend;
  for (const child of childrenOf(catalog, table).filter(({ bound }) => !bound)) {
    const copy = catalog.children(child.oid, "constraint").find((one) =>
      one.name === name && one.copyOf && catalog.get(one.copyOf).parent === table.oid
    );
    if (copy && (only || copy.local)) saveObject(backend, { ...copy, copyOf: undefined });
    else if (copy) releaseChecks(backend, child, name, false);
  }
}

/** Before a column is dropped, frees the copies of its checks in the children that keep the column. */
export function releaseChecksOn(
  backend: CommandContext,
  table: Table,
  column: string,
  only: boolean,
): void {
  const { catalog } = backend;
  const checks = catalog.children(table.oid, "constraint").filter(({ type, columns }) =>
    type === "check" && columns.some((i) => table.columns[i]!.name === column)
  );
  for (const child of childrenOf(catalog, table).filter(({ bound }) => !bound)) {
    if (!only && child.columns.some(({ name, inherited }) => name === column && inherited)) {
      continue;
    }
    for (const copy of catalog.children(child.oid, "constraint")) {
      if (!checks.some(({ oid }) => oid === copy.copyOf)) continue;
      saveObject(backend, { ...copy, copyOf: undefined });
    }
  }
}

/** Refuses a change of a column that would break the hierarchy. */
export function checkColumnChange(
  { catalog }: CatalogContext,
  table: Table,
  change: Alteration,
  target: Table,
): void {
  if (change.kind === "addColumn" && table.bound && table === target) {
    throw new SqlError("42809", "cannot add column to a partition");
  }
  if (
    change.kind === "alterColumn" && change.change.kind === "notNull" && !change.change.notNull &&
    table.bound &&
    parentsOf(catalog, table)[0]!.columns.some(({ name, notNull }) =>
      notNull && name === change.name
    )
  ) throw new SqlError("42P16", `column "${change.name}" is marked NOT NULL in parent table`);
  if (
    change.kind === "alterColumn" && change.change.kind === "dropExpression" && table === target
  ) {
    const isInherited = parentsOf(catalog, table).some(({ columns }) =>
      columns.some(({ name, generated }) => generated && name === change.name)
    );
    if (isInherited) {
      throw new SqlError("42P16", "cannot drop generation expression from inherited column");
    }
  }
  const verb = change.kind === "dropColumn"
    ? "drop"
    : change.kind === "renameColumn"
    ? "rename"
    : change.kind === "alterColumn" && change.change.kind === "type" && "alter";
  if (!verb || !("name" in change)) return;
  if (
    parentsOf(catalog, table).some((parent) =>
      parent.columns.some(({ name }) => name === change.name) &&
      !isAtOrBelow(catalog, parent, target)
    )
  ) {
    throw new SqlError("42P16", `cannot ${verb} inherited column "${change.name}"`);
  }
  const isKey = table.partitionKey?.keys.some(({ uses }) =>
    uses.some(([, column = -1]) => table.columns[column]?.name === change.name)
  );
  if (isKey && verb !== "rename") {
    throw new SqlError(
      "42P16",
      `cannot ${verb} column "${change.name}" because it is part of the partition key of relation "${table.name}"`,
    );
  }
}

/** Derives the change for a child table from one that was just made to its parent. */
export function changeForChild(
  backend: CommandContext,
  parent: Table,
  child: Table,
  change: Alteration,
): Alteration | undefined {
  switch (change.kind) {
    case "addColumn":
      if (change.column.identity) {
        throw new SqlError(
          "42P16",
          "cannot recursively add identity column to table that has child tables",
        );
      }
      if (child.columns.some(({ name }) => name === change.column.name)) {
        checkColumnsMatch(backend, parent, child, false);
        return void backend.notice(
          "NOTICE",
          "00000",
          `merging definition of column "${change.column.name}" for child "${child.name}"`,
        );
      }
      return {
        ...change,
        column: inheritedColumn(
          backend,
          parent,
          parent.columns.findIndex(({ name }) => name === change.column.name),
        ),
      };
    case "dropColumn": {
      const isKept = parentsOf(backend.catalog, child).some(({ columns }) =>
        columns.some(({ name }) => name === change.name)
      );
      return !isKept &&
          child.columns.some(({ name, inherited }) =>
            name === change.name && (inherited || child.bound)
          )
        ? change
        : undefined;
    }
    case "alterColumn":
      if (
        change.change.kind === "notNull" && !change.change.notNull &&
        keepsNotNull(backend, child, change.name)
      ) return undefined;
      return change.change.kind.endsWith("Identity") ? undefined : change;
    case "renameColumn":
      return change;
    case "enable":
      return child.bound && change.what === "trigger" &&
          (!change.name ||
            backend.catalog.children(child.oid, "trigger").some(({ name }) => name === change.name))
        ? change
        : undefined;
  }
}
