// Scans of tables and indexes.
import type { Table } from "../catalog/objects.ts";
import { baseType, type Expr, familyOf } from "../plan/expr.ts";
import { freeSlots, type IndexRange, NULL_KEY, type Plan, type ScanOrder } from "../plan/plan.ts";
import { type Row, rowComparator } from "../plan/rows.ts";
import { SqlError } from "../sql_error.ts";
import { completeTuple, missingValues } from "../state/missing_values.ts";
import type { Counts } from "../state/relation_activity.ts";
import { sessionOf } from "../state/running_session.ts";
import type { Task } from "../state/wait.ts";
import { type Batch, scanBatches } from "../storage/batches.ts";
import { countOf, Cursor, type Probe, type Tree } from "../storage/btree.ts";
import {
  heapOf,
  type IndexEntry,
  type TreeHandle,
  type Tuple,
  tupleAt,
} from "../storage/versions.ts";
import type { Of } from "../syntax/ast.ts";
import { withDefaultOrder } from "../types/collation.ts";
import { Decimal } from "../types/decimal.ts";
import { numeric, type SqlArray, type Value } from "../types/mod.ts";
import type { Code } from "./code_builder.ts";
import { filtered, spoolScan } from "./combinators.ts";
import type { Compiler, Operator } from "./compiler.ts";
import type { Execution } from "./execution.ts";
import { foreignStream, NO_TUPLE } from "./foreign_scan.ts";
import { type IndexAccess, indexAccess } from "./indexes.ts";
import { sortWithPauses } from "./sorters/paused_sort.ts";
import { Spool } from "./workspace.ts";

type Scan = Of<Plan, "scan">;
type Entry = Pick<IndexEntry, "position" | "tuple">;
type Entries = Pick<Cursor<Entry>, "next">;
type Tuples = Pick<Cursor<Tuple>, "next">;

/** Finds the rows of entries, which in a page have only their positions. */
class EntryRows implements Tuples {
  #heap: Tree<Tuple>;
  readonly #counts: Counts | undefined;

  /** The entries count as fetched from `index`, if that is given. */
  constructor(
    readonly x: Execution,
    readonly table: number,
    readonly entries: Entries,
    index?: number,
  ) {
    this.#counts = index === undefined ? undefined : x.backend.transaction.countsOf(index);
  }

  next(): Tuple | undefined {
    for (let entry; (entry = this.entries.next());) {
      if (this.#counts !== undefined) this.#counts.rowsFetched++;
      if (entry.tuple) return entry.tuple;
      const { snapshot, backend } = this.x;
      const tuple = tupleAt(this.#heap ??= snapshot.tree(heapOf(this.table)), entry.position);
      if (!tuple) continue;
      // Such rows outlast their pages, but are never more than the cache held when it first became full.
      if (backend.database.pager?.cache.hasEvicted === false) entry.tuple = tuple;
      return tuple;
    }
  }
}

function searchIndex(
  { backend: { transaction }, snapshot }: Execution,
  access: IndexAccess,
  probe: Probe<IndexEntry>,
  backward?: boolean,
): Entries {
  transaction.footprint?.read(access, probe);
  transaction.countsOf(access.index.oid).scans++;
  return new Cursor(snapshot.tree(access), probe, backward);
}

/** Counts the entries of one of several indexes. For a single one, `EntryRows` does that faster. */
function countedEntries({ backend }: Execution, index: number, entries: Entries): Entries {
  const counts = backend.transaction.countsOf(index);
  return {
    next() {
      const entry = entries.next();
      if (entry) counts.rowsFetched++;
      return entry;
    },
  };
}

function boundedProbe(
  access: IndexAccess,
  prefix: Row,
  lower: Value | undefined,
  upper: Value | undefined,
): Probe<IndexEntry> {
  const leading = access.probe(prefix);
  if (lower === undefined && upper === undefined) return leading;
  const compare = familyOf(access.keys[prefix.length]!.type).compare!;
  return (entry) => {
    const value = entry.key[prefix.length] as Value;
    return leading(entry) ||
      (value === null || (upper !== undefined && upper !== NULL_KEY && compare(value, upper) > 0)
        ? 1
        : lower !== undefined && compare(value, lower) < 0
        ? -1
        : 0);
  };
}

function rangeEntries(
  x: Execution,
  access: IndexAccess,
  prefix: Row,
  lower?: Value,
  upper?: Value,
  backward?: boolean,
): Entries {
  if (prefix.includes(null) || lower === null || upper === null) return new Cursor(undefined);
  if (prefix.includes(NULL_KEY)) prefix = prefix.map((value) => value === NULL_KEY ? null : value);
  return searchIndex(x, access, boundedProbe(access, prefix, lower, upper), backward);
}

/** The rows that any of the sources has, in the order of the table. */
function* unitedEntries({ scheduler }: Execution, sources: Iterable<Entries>): Task<Entries> {
  const found: Entry[] = [];
  for (const source of sources) {
    if (--scheduler.fuel < 0) yield* scheduler.pause();
    for (let entry; (entry = source.next());) {
      found.push(entry);
      if (--scheduler.fuel < 0) yield* scheduler.pause();
    }
  }

  const entries = yield* sortWithPauses(scheduler, found, (a, b) => a.position - b.position);
  let at = 0;
  return {
    next() {
      const entry = entries[at++];
      while (entry && entries[at]?.position === entry.position) at++;
      return entry;
    },
  };
}

/** The entries for each value of a list. */
function listEntries(
  x: Execution,
  access: IndexAccess,
  prefix: Row,
  list: SqlArray | null,
): Task<Entries> {
  const values = new Set(list?.values);
  return unitedEntries(
    x,
    values.values().map((value) => rangeEntries(x, access, [...prefix, value])),
  );
}

/** The rows that have the rarest term of a value, or all rows if it has no terms. */
function termEntries(
  x: Execution,
  access: IndexAccess,
  value: Value,
): Entries {
  if (value === null) return new Cursor(undefined);
  const tree = x.snapshot.tree(access);
  let rarest: Probe<IndexEntry> | undefined, least = Infinity;
  for (const term of access.terms!(value)) {
    const probe = (entry: IndexEntry) => entry.rank - term, count = countOf(tree, probe);
    if (count < least) [rarest, least] = [probe, count];
  }
  return rarest ? searchIndex(x, access, rarest) : allEntries(x, access.index.parent);
}

/** Returns the counts to which the scan adds its rows. */
function startSequentialScan({ backend: { transaction } }: Execution, table: number): Counts {
  transaction.footprint?.read(heapOf(table));
  const counts = transaction.countsOf(table);
  counts.scans++;
  return counts;
}

function allEntries(x: Execution, table: number): Entries {
  const tuples = new Cursor(x.snapshot.tree(heapOf(table)));
  const counts = startSequentialScan(x, table);
  counts.batchesRead++;
  return {
    next() {
      const tuple = tuples.next();
      if (tuple) counts.rowsRead++;
      return tuple && { position: tuple.position, tuple };
    },
  };
}

/** Returns a function that sorts the tuples of a table as PostgreSQL would meet them. */
function tupleSorter({ backend }: Compiler, order: ScanOrder): (tuples: Tuple[]) => Tuple[] {
  const byRoot = (a: Tuple, b: Tuple) => (a.root ?? a.rowId) - (b.root ?? b.rowId);
  if (order.by !== "index") {
    return (tuples) =>
      tuples.sort(order.by === "root" ? byRoot : (a, b) => a.position - b.position);
  }

  const access = indexAccess(backend, order.index);
  const byKey = rowComparator(order.index.keys.map((key, i) => (
    {
      ...key,
      expr: { type: withDefaultOrder(access.keys[i]!.type, backend.names.shared.defaultOrder) },
    }
  )));
  return (tuples) => {
    const entries = tuples.flatMap((tuple) => {
      const key = access.storedKeyOf(access.complete(tuple));
      return key ? { key, tuple } : [];
    });
    entries.sort((a, b) => byKey(a.key, b.key) || byRoot(a.tuple, b.tuple));
    return (order.backward ? entries.reverse() : entries).map(({ tuple }) => tuple);
  };
}

function sortedTuples(source: Tuples, sort: (tuples: Tuple[]) => Tuple[]): Tuples {
  const found: Tuple[] = [];
  for (let tuple; (tuple = source.next());) found.push(tuple);
  const tuples = found.length > 1 ? sort(found) : found;
  let at = 0;
  return { next: () => at < tuples.length ? tuples[at++] : undefined };
}

function completed(c: Compiler, table: Table, tuple: Code): Code {
  return table.missing ? c.js`${completeTuple}(x.backend, ${table}, ${tuple})` : tuple;
}

function entriesIn(c: Compiler, range: IndexRange): Code {
  const access = indexAccess(c.backend, range.index);
  if (range.contains) return c.js`${termEntries}(x, ${access}, ${c.expr(range.contains)})`;
  const start = c.js`x, ${access}, ${c.row(range.equal)}`;
  if (range.anyOf) return c.js`(yield* ${listEntries}(${start}, ${c.expr(range.anyOf)}))`;
  const [lower, upper] = [range.lower, range.upper].map((one) => one && c.expr(one));
  return c.js`${rangeEntries}(${start}, ${lower}, ${upper}, ${range.backward})`;
}

function indexScan(c: Compiler, { table, slots, range, union, order }: Scan): Operator {
  const cursor = c.local(), stored = c.local(), tuple = c.local();
  const load = `${tuple} = ${completed(c, table, stored)};` +
    c.load(slots.slice(0, -1), `${tuple}.values`) + c.assign(slots.slice(-1), () => tuple);
  // As a constant it leaves the source the same for a table that is dropped and created again.
  const oid = c.constant(table.oid);
  const counted = (arm: IndexRange) =>
    c.js`${countedEntries}(x, ${c.constant(arm.index.oid)}, ${entriesIn(c, arm)})`;
  const found = range
    ? entriesIn(c, range)
    : union
    ? c.js`yield* ${unitedEntries}(x, [${union.ranges.map(counted).join()}])`
    : c.js`${allEntries}(x, ${oid})`;
  const index = range && c.constant(range.index.oid);
  const rows = c.js`new ${EntryRows}(x, ${oid}, ${found}, ${index})`;
  const tuples = order ? c.js`${sortedTuples}(${rows}, ${tupleSorter(c, order)})` : rows;
  return {
    open: `${cursor} = ${tuples};`,
    next: (end) =>
      `${c.tick()} if ((${stored} = ${cursor}.next()) === undefined) { ${end} } ${load}`,
  };
}

/** Rows are counted by the batch, which keeps the loop over them as it is. */
function batchesOf(x: Execution, heap: TreeHandle<Tuple>): () => Batch | undefined {
  const counts = startSequentialScan(x, heap.id);
  const next = scanBatches(x.snapshot.tree(heap));
  return () => {
    const batch = next();
    if (batch === undefined) return undefined;
    counts.batchesRead++;
    counts.rowsRead += batch.size;
    return batch;
  };
}

/** Code that takes a column from a batch, and code for its value in one row. */
function columnReader(c: Compiler, { table }: Scan, column: number, batch: Code, row: Code) {
  if (column === table.columns.length) {
    return { take: "", value: completed(c, table, `${batch}.tuple(${row})`) };
  }
  const values = c.local(), nulls = c.local();
  const scale = baseType(c.backend.catalog.type(table.columns[column]!.type)) === numeric &&
    c.local();
  const missing = table.missing ? c.constant(missingValues(c.backend, table)[column]!) : "null";
  const stored = `${values}[${row}]`;
  return {
    take: `({ values: ${values}, nulls: ${nulls}, ${scale ? `scale: ${scale}` : ""} } =
      ${batch}.column(${column}, ${missing}, ${Boolean(scale)}));`,
    value: `${nulls} !== null && ${nulls}[${row}] === 1 ? null
      : ${scale ? c.js`${scale} >= 0 ? new ${Decimal}(${stored}, ${scale}) :` : ""} ${stored}`,
  };
}

/** A column is read only for the rows that have passed the conditions before its first use. */
function sequentialScan(c: Compiler, plan: Scan, conditions: Expr[]): Operator {
  const source = c.local(),
    batch = c.local(),
    row = c.local(),
    count = c.local(),
    found = c.label();
  const unread = new Set(plan.slots);
  let takes = "";
  const load = (slots: number[]) => {
    const own = slots.filter((slot) => c.isRead(slot) && unread.delete(slot));
    return c.assign(own, (i) => {
      const { take, value } = columnReader(c, plan, plan.slots.indexOf(own[i]!), batch, row);
      takes += take;
      return value;
    });
  };
  const steps = conditions.map((condition) => {
    const test = c.test([condition]);
    return `${load(freeSlots(condition))} if (!${test}) continue;`;
  }).join("") + load(plan.slots);
  return {
    open: c.js`${source} = ${batchesOf}(x, ${heapOf(plan.table.oid)}); ${row} = ${count} = 0;`,
    next: (end) =>
      `${found}: for (;;) {
        while (++${row} < ${count}) { ${steps} break ${found}; }
        ${c.tick(`${count} && ${batch}.work`)}
        if ((${batch} = ${source}()) === undefined) { ${end} }
        ${row} = -1; ${count} = ${batch}.size; ${takes}
      }`,
  };
}

/** Steps through the rows that `compute` returns each time the scan starts. */
function arrayScan(c: Compiler, { slots }: Scan, compute: () => Code): Operator {
  const rows = c.local(), at = c.local();
  const load = c.load(slots.slice(0, -1), `${rows}[${at}]`) +
    c.assign(slots.slice(-1), () => c.constant(NO_TUPLE));
  return {
    open: `${rows} = ${compute()}; ${at} = -1;`,
    next: (end) => `${c.tick()} if (++${at} >= ${rows}.length) { ${end} } ${load}`,
  };
}

function computedScan(c: Compiler, plan: Scan): Operator {
  const relation = c.js`x.backend.systemRows(${plan.table})`;
  const { lookup } = plan;
  return arrayScan(c, plan, () => {
    const isRead = c.constant(plan.slots.map((slot) => c.isRead(slot)));
    if (!lookup) return c.once(c.js`${relation}.all(${isRead})`);
    const value = c.expr(lookup.value);
    const values = lookup.isList ? `(${value})?.values ?? []` : `[${value}]`;
    return c.js`${relation}.find(${lookup.column}, ${values}, ${isRead})`;
  });
}

/** A foreign table is read once, however often the scan starts. */
function streamScan(c: Compiler, plan: Scan, stream: () => Code): Operator {
  if (!c.isRepeated) return c.reader(stream(), plan.slots);
  const spool = c.memoized(() =>
    c.js`return new ${Spool}(${c.workspace(plan)}).reading(${stream()});`
  );
  return spoolScan(c, spool(), plan.slots);
}

export function tableScan(c: Compiler, plan: Scan, conditions: Expr[] = []): Operator {
  const { table } = plan;
  if (table.unpopulated) {
    throw new SqlError("55000", `materialized view "${table.name}" has not been populated`, {
      hint: "Fill it with REFRESH MATERIALIZED VIEW.",
    });
  }
  const computed = sessionOf(c.backend).systemRows(table) !== undefined;
  const isIndexed = plan.range || plan.union || plan.order;
  if (!isIndexed && !computed && !table.foreign) return sequentialScan(c, plan, conditions);
  const test = c.test(conditions);
  if (computed) return filtered(computedScan(c, plan), test);
  if (isIndexed) return filtered(indexScan(c, plan), test);
  const read = c.live(plan);
  return filtered(streamScan(c, plan, () => foreignStream(c, plan, read, conditions)), test);
}
