// Finding the partition that a row belongs to.
import { tableEntry } from "../analyzer/columns.ts";
import type { Scope } from "../analyzer/scope.ts";
import { rootScope, rowExpr } from "../analyzer/stored.ts";
import { BY_OID } from "../catalog/catalog.ts";
import type { CatalogContext } from "../catalog/context.ts";
import {
  type BoundValue,
  childrenOf,
  columnMap,
  parentsOf,
  type PartitionBound,
} from "../catalog/inheritance.ts";
import type { Table } from "../catalog/objects.ts";
import { quoteLiteral } from "../functions/quote.ts";
import type { Expr, Slot } from "../plan/expr.ts";
import { printExpr } from "../plan/print.ts";
import type { Row } from "../plan/rows.ts";
import { type Partition, PartitionBounds, type Point } from "../planner/partition_bounds.ts";
import { SqlError } from "../sql_error.ts";
import { sessionOf } from "../state/running_session.ts";
import { difference, find } from "../storage/btree.ts";
import { cellsOf, rowOfCells } from "../storage/lazy_row.ts";
import { type Forest, heapOf, treeOf, type Tuple } from "../storage/versions.ts";
import type { Of } from "../syntax/ast.ts";
import { withDefaultOrder } from "../types/collation.ts";
import { int4 } from "../types/integer.ts";
import { orderOfLocale } from "../types/locale.ts";
import type { Type, Value } from "../types/mod.ts";
import { compiledOnce, idOf } from "./basis.ts";
import { rowFunction } from "./compiler.ts";
import type { ExecutorContext } from "./context.ts";
import { partitionHash } from "./partition_hash.ts";

/** A row of one table in the shape of another. */
export function convertRow({ names }: CatalogContext, row: Row, from: Table, to: Table): Row {
  if (from === to) return row;
  const cells = cellsOf(row);
  const sources = names.cached(`columns ${from.oid} ${to.oid}`, () => columnMap(from, to));
  return rowOfCells(sources.map((i) => cells[i] ?? null));
}

function hashesOverlap(a: Of<PartitionBound, "hash">, b: Of<PartitionBound, "hash">): boolean {
  if (a.modulus > b.modulus) return hashesOverlap(b, a);
  if (b.modulus % a.modulus === 0) return b.remainder % a.modulus === a.remainder;
  throw new SqlError(
    "42P17",
    "every hash partition modulus must be a factor of the next larger modulus",
  );
}

/** The keys of a partitioned table as expressions over the `slots` of its columns. */
export function partitionKeys(
  backend: ExecutorContext,
  table: Table,
): { scope: Scope<ExecutorContext>; slots: Slot[]; keys: Expr[] } {
  const scope = rootScope(backend);
  const { slots } = tableEntry(scope, table);
  const keys = table.partitionKey!.keys.map((key) => rowExpr(scope, key, table, slots));
  return { scope, slots, keys };
}

/** The value of a bound. Older folders have the names of objects in it, and not their OIDs. */
export function readBound(backend: ExecutorContext, type: Type, text: string): Value {
  // No setting of the session gets into the result, so the map of partitions can be shared.
  return sessionOf(backend).settings.withDefaults(() => type.parse(text, backend));
}

/** A partition that is being detached still belongs to its parent for the snapshots from before that began. */
export function isAttached({ transaction }: ExecutorContext, { oid, detaching }: Table): boolean {
  if (!detaching) return true;
  const seen = find(transaction.visible(BY_OID), (object) => object.oid - oid);
  return seen?.kind === "table" && !seen.detaching;
}

/** The partitions of one table. */
export class PartitionMap {
  readonly keys: Expr[];
  readonly bounds: PartitionBounds;
  readonly #keyOf: (row: Row) => Row;

  constructor(readonly backend: ExecutorContext, readonly table: Table) {
    const { scope, slots, keys } = partitionKeys(backend, table);
    const { strategy, locale } = table.partitionKey!;
    const types = keys.map(({ type }) => type);
    this.keys = keys;
    this.#keyOf = rowFunction(scope, slots, keys);
    this.bounds = new PartitionBounds(
      strategy,
      locale ? types.map((type) => withDefaultOrder(type, orderOfLocale(locale))) : types,
      childrenOf(backend.catalog, table).map((child) => ({
        table: child,
        points: this.#pointsOf(child.bound!),
      })),
      (key) => partitionHash(backend, types, key),
    );
  }

  /** In the order of their bounds. */
  get partitions(): readonly Partition[] {
    return this.bounds.partitions;
  }

  find(row: Row): Table | undefined {
    return this.bounds.find(this.#keyOf(row));
  }

  route(row: Row): Table {
    const found = this.find(row);
    if (found && isAttached(this.backend, found)) return found;
    const { backend, keys, table } = this;
    const names = keys.map((key) => printExpr(key, backend)).join(", ");
    const values = this.#keyOf(row).map((value, i) =>
      value === null ? "null" : keys[i]!.type.format(value, backend)
    ).join(", ");
    throw new SqlError("23514", `no partition of relation "${table.name}" found for row`, {
      detail: backend.names.rights.seesAllOf(table)
        ? `Partition key of the failing row contains (${names}) = (${values}).`
        : undefined,
      schema: backend.catalog.get(table.schema).name,
      table: table.name,
    });
  }

  /** Refuses the bound of a new partition if it is empty or overlaps another. */
  checkBound(name: string, bound: PartitionBound): void {
    const own = this.#pointsOf(bound);
    if (bound.kind === "range" && this.bounds.compare(own[0]!, own[1]!) >= 0) {
      const [lower, upper] = own.map((point) => this.#printPoint(point));
      throw new SqlError("42P17", `empty range bound specified for partition "${name}"`, {
        detail: `FROM (${lower}) must be below TO (${upper}).`,
      });
    }
    const rival = this.partitions.find(({ points, table: { bound: other } }) => {
      if (bound.kind === "hash" && other?.kind === "hash") return hashesOverlap(bound, other);
      if (own.length === 0 || points.length === 0) return own.length === points.length;
      return bound.kind === "list"
        ? own.some((point) => this.#holds(points, point))
        : this.#holds(points, own[0]!) || this.#holds(own, points[0]!);
    });
    const verb = bound.kind === "default" ? "conflicts with existing default" : "would overlap";
    if (rival) {
      throw new SqlError("42P17", `partition "${name}" ${verb} partition "${rival.table.name}"`);
    }
  }

  #printPoint(point: Point): string {
    return point.map(({ side, value }, i) => {
      if (side !== 0) return side < 0 ? "MINVALUE" : "MAXVALUE";
      const { type } = this.keys[i]!;
      const text = type.format(value, this.backend);
      return type.oid === int4.oid && text[0] !== "-" ? text : quoteLiteral(text);
    }).join(", ");
  }

  #pointsOf(bound: PartitionBound): Point[] {
    const point = (values: BoundValue[]) =>
      values.map((value, i) =>
        typeof value === "string"
          ? { side: 0, value: readBound(this.backend, this.keys[i]!.type, value) }
          : { side: value ?? 0, value: null }
      );
    // Hash bounds are ordered by modulus and remainder.
    if (bound.kind === "hash") return [point([bound.modulus + bound.remainder / bound.modulus])];
    if (bound.kind === "range") return [point(bound.from), point(bound.to)];
    return bound.kind === "list" ? bound.values.map((value) => point([value])) : [];
  }

  #holds(points: Point[], key: Point): boolean {
    const { bounds } = this;
    if (bounds.strategy === "list") return points.some((point) => bounds.compare(point, key) === 0);
    return bounds.compare(points[0]!, key) <= 0 && bounds.compare(key, points[1]!) < 0;
  }
}

export function partitionMap(backend: ExecutorContext, table: Table): PartitionMap {
  return compiledOnce(
    backend,
    `partitions ${idOf(table)}`,
    (shared) => new PartitionMap(shared, table),
  );
}

/** Whether a row is within the bounds of its table and of those above it. */
export function isWithinBounds(backend: ExecutorContext, table: Table, row: Row): boolean {
  if (!table.bound) return true;
  const parent = parentsOf(backend.catalog, table)[0]!;
  const converted = convertRow(backend, row, table, parent);
  return partitionMap(backend, parent).find(converted)?.oid === table.oid &&
    isWithinBounds(backend, parent, converted);
}

/** The table at or below `table` that takes a row. */
export function leafOf(backend: ExecutorContext, table: Table, row: Row): Table | undefined {
  if (!table.partitionKey) return table;
  const partition = partitionMap(backend, table).find(row);
  return partition && leafOf(backend, partition, convertRow(backend, row, table, partition));
}

/** The tables that hold the rows of a partitioned table. */
export function leavesOf(backend: ExecutorContext, table: Table): Table[] {
  return table.partitionKey
    ? partitionMap(backend, table).partitions.flatMap((one) =>
      isAttached(backend, one.table) ? leavesOf(backend, one.table) : []
    )
    : [table];
}

/** Fails if a row that is gone from its partition has been committed to another one since the version `since`. */
export function refuseMovedRow(
  backend: ExecutorContext,
  home: Table,
  { rowId }: Tuple,
  since: Forest,
): void {
  let root = home;
  while (root.bound) root = parentsOf(backend.catalog, root)[0]!;
  for (const leaf of leavesOf(backend, root).filter(({ oid }) => oid !== home.oid)) {
    const heap = heapOf(leaf.oid);
    for (
      const added of difference(
        treeOf(backend.database.forest, heap),
        treeOf(since, heap),
        heap.compare,
      )
    ) {
      if (added.rowId !== rowId) continue;
      throw new SqlError(
        "40001",
        "tuple to be locked was already moved to another partition due to concurrent update",
      );
    }
  }
}
