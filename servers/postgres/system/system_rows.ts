import type { Catalog } from "../catalog/catalog.ts";
import type { CatalogObject, Table } from "../catalog/objects.ts";
import type { ComputedRelation } from "../executor/context.ts";
import type { Row } from "../plan/rows.ts";
import { int8Value } from "../state/sequences.ts";
import type { Of } from "../syntax/ast.ts";
import { withQuoting } from "../syntax/quote.ts";
import * as t from "../types/mod.ts";
import { systemObjects } from "./builtin_objects.ts";
import type { SystemContext } from "./context.ts";
import { keptRows } from "./kept_rows.ts";
import type { Candidates, SystemRow, SystemTable } from "./system_table.ts";

function toValue(value: t.Value | undefined, type: t.Type, isCatalog: boolean): t.Value {
  if (Array.isArray(value)) {
    return type.name.endsWith("vector")
      ? new t.SqlArray(value, [value.length], [0])
      : new t.SqlArray(value);
  }
  if (value !== undefined || !isCatalog) return value ?? null;
  return type === t.bool
    ? false
    : type === t.char
    ? ""
    : type.category === "N" || type === t.xid
    ? 0
    : null;
}

function candidates(found: Iterable<CatalogObject>): Candidates {
  const objects = [...found].sort((a, b) => a.oid - b.oid);
  return {
    objects,
    ofKind: <K extends CatalogObject["kind"]>(kind: K) =>
      objects.filter((one): one is Of<CatalogObject, K> => one.kind === kind),
  };
}

/** The rows of built-in objects, with an index for each column that has been searched. */
interface BuiltinRows {
  /** The extensions, range types and privileges that they were computed for. */
  provided: readonly CatalogObject[];
  database: string;
  rows: Row[];
  indexes: Map<t.Value, Row[]>[];
}

const NO_BUILTINS: BuiltinRows = { provided: [], database: "", rows: [], indexes: [] };
/** The number of sets of extensions for which the built-in rows of a relation are kept. */
const MAX_BUILTIN_VARIANTS = 4;

const providedObjects = new WeakMap<Catalog, CatalogObject[]>();

function providedBy(catalog: Catalog): readonly CatalogObject[] {
  let provided = providedObjects.get(catalog);
  if (!provided) {
    provided = [
      ...catalog.ofKind("extension"),
      ...catalog.ofKind("range"),
      ...catalog.ofKind("system privileges"),
    ];
    providedObjects.set(catalog, provided);
  }
  return provided;
}

/** What all sessions of the process share of a system relation. */
class SystemRelation {
  readonly #columns: { key: string; type: t.Type }[];
  /** The latest first. */
  readonly #variants: BuiltinRows[] = [];
  /** With `listsBuiltins`, by OID. A look-up computes only those that it finds. */
  readonly #builtinObjectRows = new Map<number, Row[]>();

  constructor(catalog: Catalog, readonly table: Table, readonly definition: SystemTable) {
    this.#columns = table.columns.map(({ name, type }) => ({
      key: name === "oid" ? name : name.slice(definition.prefix?.length),
      type: catalog.type(type),
    }));
  }

  all(backend: SystemContext): Row[] {
    const { definition } = this;
    if (!definition.rowsOf && !definition.cachedBy) {
      return this.#builtins(backend).rows.concat(this.#listed(backend));
    }
    const { whole } = keptRows(backend);
    let rows = whole.get(definition);
    if (!rows) {
      const own = definition.rowsOf ? [] : this.#listed(backend);
      if (definition.rowsOf) this.#addRowsOf(backend, backend.catalog.objects, own);
      const builtIn = this.#inDatabase(backend, this.#builtins(backend).rows);
      rows = definition.hasBuiltinsLast ? own.concat(builtIn) : builtIn.concat(own);
      whole.set(definition, rows);
    }
    return rows;
  }

  find(backend: SystemContext, column: number, values: readonly t.Value[]): Row[] {
    const { catalog } = backend;
    const finder = this.definition.keys![this.table.columns[column]!.name]!;
    const { listsBuiltins } = this.definition;
    const { rows, indexes } = listsBuiltins ? NO_BUILTINS : this.#builtins(backend);
    const index = indexes[column] ??= Map.groupBy(rows, (row) => row[column]!);
    const found: Row[] = [];
    const objects = new Set<CatalogObject>();
    const builtins = new Set<CatalogObject>();
    for (const value of values.length > 1 ? new Set(values) : values) {
      if (value === null) continue;
      for (const row of index.get(value) ?? []) found.push(row);
      for (const object of finder(catalog, value)) {
        if (!object) continue;
        if (catalog.builtins.byOid.get(object.oid) !== object) objects.add(object);
        else if (listsBuiltins && !catalog.builtins.later.has(object.name)) builtins.add(object);
      }
    }

    if (builtins.size > 0) {
      const shared: Row[] = [];
      this.#addRowsOf(backend, builtins, shared, this.#builtinObjectRows);
      for (const row of this.#inDatabase(backend, shared)) found.push(row);
    }
    if (!this.definition.rowsOf) return found.concat(this.#listed(backend, candidates(objects)));
    if (objects.size > 0) this.#addRowsOf(backend, objects, found);
    return found;
  }

  /** Copies of rows with the present values of the columns that are not kept, if a scan reads those. */
  withLiveColumns(backend: SystemContext, rows: Row[], isRead: readonly boolean[]): Row[] {
    const { liveColumns } = this.definition;
    if (!liveColumns) return rows;
    let current = rows;
    for (const name in liveColumns) {
      const column = this.#columns.findIndex(({ key }) => key === name);
      if (!isRead[column]) continue;
      current = current.map((row) =>
        row.with(column, liveColumns[name]!(backend, row[0] as number, row[column]!))
      );
    }
    return current;
  }

  /** The rows of built-in objects name the database that first asked for them, in a view from its first column on. */
  #inDatabase({ database: { config: { database } } }: SystemContext, rows: Row[]): Row[] {
    if (!this.definition.listsBuiltins || this.table.kind !== "view") return rows;
    const namesDatabase = this.#columns.map(({ key }) => key.endsWith("_catalog"));
    return rows.map((row) =>
      row[0] === database
        ? row
        : row.map((value, i) => value && namesDatabase[i] ? database : value)
    );
  }

  #listed(backend: SystemContext, among: Candidates = backend.catalog): Row[] {
    return this.#computed(backend, () => this.definition.rows?.(backend, among));
  }

  #computed(backend: SystemContext, compute: () => SystemRow[] | undefined): Row[] {
    const isCatalog = this.table.kind === "table";
    const { hasCounters } = this.definition;
    return (withQuoting(backend, compute) ?? []).map((row) =>
      this.#columns.map(({ key, type }) =>
        hasCounters && row[key] === undefined && type.category === "N"
          ? type.parse("0", backend)
          : toValue(row[key], type, isCatalog)
      )
    );
  }

  #builtins(backend: SystemContext): BuiltinRows {
    const { definition } = this;
    if (definition.listsBuiltins && this.#variants.length === 0) {
      const rows: Row[] = [];
      this.#addRowsOf(backend, backend.catalog.builtins.all, rows, this.#builtinObjectRows);
      this.#variants.push({ ...NO_BUILTINS, rows });
    }
    if (!definition.builtinRows) return this.#variants[0] ?? NO_BUILTINS;

    const provided = definition.hasFixedBuiltins ? [] : providedBy(backend.catalog);
    // The rows of a view name the database.
    const database = this.table.kind === "view" ? backend.database.config.database : "";
    const known = this.#variants.find((one) =>
      one.database === database && one.provided.length === provided.length &&
      one.provided.every((object, i) => object === provided[i])
    );
    if (known) return known;

    const rows = this.#computed(backend, () => definition.builtinRows!(backend));
    this.#variants.unshift({ provided, database, rows, indexes: [] });
    this.#variants.splice(MAX_BUILTIN_VARIANTS);
    return this.#variants[0]!;
  }

  #addRowsOf(
    backend: SystemContext,
    objects: Iterable<CatalogObject>,
    found: Row[],
    kept = keptRows(backend).byObject(this.definition),
  ): void {
    const { definition } = this;
    for (const object of objects) {
      let rows = kept.get(object.oid);
      if (!rows) {
        rows = this.#computed(backend, () => definition.rowsOf!(backend, object));
        kept.set(object.oid, rows);
      }
      for (let i = 0; i < rows.length; i++) found.push(rows[i]!);
    }
  }
}

const relations = new WeakMap<Table, SystemRelation>();

/** The rows of a relation that is not stored. */
export function systemRows(backend: SystemContext, table: Table): ComputedRelation | undefined {
  const definition = systemObjects(backend.version).definitions.get(table.oid);
  if (definition) {
    const relation = relations.get(table) ?? new SystemRelation(backend.catalog, table, definition);
    relations.set(table, relation);
    return {
      all: (isRead) => relation.withLiveColumns(backend, relation.all(backend), isRead),
      find: (column, values, isRead) =>
        relation.withLiveColumns(backend, relation.find(backend, column, values), isRead),
    };
  }

  const object = backend.catalog.find(table.oid);
  if (object?.kind !== "sequence") return undefined;
  const all = () =>
    [backend.sequences.counter(object)].map(({ last, called }) => [int8Value(last), 0, called]);
  return { all, find: all };
}
