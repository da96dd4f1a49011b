// The extension `pgstattuple` (PostgreSQL 15, appendix F.33). The engine has no such pages and no dead rows, so
// these are the figures of the live rows as PostgreSQL would pack them after VACUUM FULL, without compression.
import { Buffer } from "node:buffer";
import type { CatalogObject, Index } from "../catalog/objects.ts";
import { indexAccess } from "../executor/indexes.ts";
import type { CallSite } from "../functions/mod.ts";
import type { Row } from "../plan/rows.ts";
import { SqlError } from "../sql_error.ts";
import { completeTuple } from "../state/missing_values.ts";
import { leavesOf } from "../storage/tree_pages.ts";
import { heapOf } from "../storage/versions.ts";
import * as t from "../types/mod.ts";
import { physical } from "./builtin_functions.ts";
import type { SystemContext } from "./context.ts";
import type { Task } from "../state/wait.ts";
import { TABLE_LOCKS } from "../storage/locks.ts";
import { roundEven } from "../types/exact.ts";

const PAGE_BYTES = 8192;
const PAGE_HEADER_BYTES = 24;
const POINTER_BYTES = 4;
const ROW_HEADER_BYTES = 23;
const ENTRY_HEADER_BYTES = 8;
const BTREE_TRAILER_BYTES = 16;
const BTREE_FILL = 0.9;
/** A value up to this size has a header of one byte, and is not aligned. */
const MAX_SHORT_BYTES = 126;
const ALIGNMENTS: Record<string, number> = { c: 1, s: 2, i: 4, d: 8 };

interface Packing {
  count: number;
  bytes: number;
  pages: number;
  freeBytes: number;
}

function aligned(size: number, to = 8): number {
  return Math.ceil(size / to) * to;
}

function percent(part: number, whole: number): number {
  return whole === 0 ? 0 : roundEven(10_000 * part / whole) / 100;
}

/** Returns a function for the bytes that values of these types take in a row. */
function measurer(backend: SystemContext, types: readonly t.Type[]): (row: Row) => number {
  const alignments = types.map((type) => ALIGNMENTS[physical(backend, type).align as string]!);
  return (row) =>
    types.reduce((size, type, i) => {
      const value = row[i] ?? null;
      if (value === null) return size;
      if (type.length > 0) return aligned(size, alignments[i]) + type.length;
      const length = Buffer.byteLength(type.send?.(value, backend) ?? type.format(value, backend));
      return length <= MAX_SHORT_BYTES
        ? size + 1 + length
        : aligned(size, alignments[i]) + 4 + length;
    }, 0);
}

function* rowSizes(backend: SystemContext, oid: number): Generator<number> {
  const table = backend.catalog.get(oid);
  const measure = measurer(backend, table.columns.map(({ type }) => backend.catalog.type(type)));
  for (const leaf of leavesOf(backend.transaction.latest(heapOf(oid)))) {
    backend.checkInterrupt();
    for (const tuple of leaf) {
      const { values } = completeTuple(backend, table, tuple);
      const bitmap = values.includes(null) ? Math.ceil(values.length / 8) : 0;
      yield aligned(ROW_HEADER_BYTES + bitmap) + measure(values);
    }
  }
}

function* entrySizes(backend: SystemContext, index: Index): Generator<number> {
  const access = indexAccess(backend, index);
  const measure = measurer(backend, access.keys.map(({ type }) => type));
  for (const leaf of leavesOf(backend.transaction.latest(access))) {
    backend.checkInterrupt();
    for (const { key } of leaf) yield aligned(ENTRY_HEADER_BYTES + measure(key));
  }
}

function packed(sizes: Iterable<number>, capacity: number, fill = 1): Packing {
  const packing = { count: 0, bytes: 0, pages: 0, freeBytes: 0 };
  let used = Infinity;
  for (const size of sizes) {
    const room = aligned(Math.min(size, capacity / 4)) + POINTER_BYTES;
    if (used + room > capacity * fill) {
      used = 0;
      packing.pages++;
      packing.freeBytes += capacity - POINTER_BYTES;
    }
    used += room;
    packing.count++;
    packing.bytes += size;
    packing.freeBytes -= room;
  }
  return packing;
}

const LEAF_BYTES = PAGE_BYTES - PAGE_HEADER_BYTES - BTREE_TRAILER_BYTES;

/** The leaves of an index, and the number of pages on each level above them. */
function indexShape(backend: SystemContext, index: Index): [Packing, number[]] {
  const leaves = packed(entrySizes(backend, index), LEAF_BYTES, BTREE_FILL);
  const levels = [];
  for (let pages = leaves.pages; pages > 1;) {
    levels.push(pages = Math.ceil(pages / Math.max(2, leaves.count / leaves.pages)));
  }
  return [leaves, levels];
}

function packingOf(backend: SystemContext, relation: CatalogObject): Packing {
  if (relation.kind !== "index") {
    return packed(rowSizes(backend, relation.oid), PAGE_BYTES - PAGE_HEADER_BYTES);
  }
  const [leaves, levels] = indexShape(backend, relation);
  // The first page describes the index.
  return { ...leaves, pages: levels.reduce((sum, pages) => sum + pages, 1 + leaves.pages) };
}

function tupleFigures(backend: SystemContext, relation: CatalogObject): number[] {
  const { count, bytes, pages, freeBytes } = packingOf(backend, relation);
  const [size, free] = [pages * PAGE_BYTES, Math.max(0, freeBytes)];
  return [size, count, bytes, percent(bytes, size), 0, 0, 0, free, percent(free, size)];
}

function indexOfMethod(relation: CatalogObject, method: string): Index {
  if (relation.kind === "index" && relation.method === method) return relation;
  const name = method === "gin" ? "GIN" : method;
  throw new SqlError("42809", `relation "${relation.name}" is not a ${name} index`);
}

function btreeFigures(backend: SystemContext, relation: CatalogObject): number[] {
  const [{ pages, freeBytes }, levels] = indexShape(backend, indexOfMethod(relation, "btree"));
  const inner = levels.reduce((sum, count) => sum + count, 0);
  const density = pages === 0 ? NaN : percent(pages * LEAF_BYTES - freeBytes, pages * LEAF_BYTES);
  const root = Math.min(pages + inner, 3);
  const size = (1 + pages + inner) * PAGE_BYTES;
  return [4, levels.length, size, root, inner, pages, 0, 0, density, pages === 0 ? NaN : 0];
}

function hashFigures(backend: SystemContext, relation: CatalogObject): number[] {
  const [{ count, pages, freeBytes }] = indexShape(backend, indexOfMethod(relation, "hash"));
  return [4, pages, 0, 0, 0, count, 0, percent(freeBytes, pages * LEAF_BYTES)];
}

function inspected(backend: SystemContext, given: string | number): CatalogObject {
  const oid = typeof given === "string" ? backend.objectNames.parse("regclass", given) : given;
  const relation = backend.catalog.find(oid);
  if (!relation) throw new SqlError("XX000", `could not open relation with OID ${oid}`);
  const hasRows = /^(?:table|materialized view|index)$/.test(relation.kind);
  if (hasRows && !("partitionKey" in relation && relation.partitionKey)) return relation;
  throw new SqlError("0A000", `cannot get tuple-level statistics for relation "${relation.name}"`, {
    detail: `This is not possible with ${hasRows ? "partitioned table" : relation.kind}s.`,
  });
}

const FIGURES: Record<string, (backend: SystemContext, relation: CatalogObject) => number[]> = {
  pgstattuple: tupleFigures,
  pgstattuple_approx: (backend, relation) => tupleFigures(backend, relation).toSpliced(1, 0, 100),
  pgstatindex: btreeFigures,
  pgstatginindex: (_, relation) => indexOfMethod(relation, "gin") && [2, 0, 0],
  pgstathashindex: hashFigures,
  pg_relpages: (backend, relation) => [packingOf(backend, relation).pages],
};

export function* call(
  name: string,
  { context, result }: CallSite,
  [given]: t.Value[],
): Task<t.Value> {
  const backend = context as SystemContext;
  const relation = inspected(backend, given as string | number);
  yield* backend.transaction.acquire(-relation.oid, TABLE_LOCKS["access share"]);
  const values = FIGURES[name]!(backend, relation);
  return result.fields ? new t.SqlRow(result.fields, values) : values[0]!;
}
