// Reading the partitions of a table: in turn or merged, and only those that a run selects.
import { getOrInsert } from "../../../_internal/get_or_insert.ts";
import { partitionPoint } from "../../../_internal/partition_point.ts";
import type { Table } from "../catalog/objects.ts";
import { contains, type Expr, rewrite } from "../plan/expr.ts";
import { keyExprs, type PartitionScan } from "../plan/plan.ts";
import { nextRow, type Row, rowComparator, type RowStream } from "../plan/rows.ts";
import { attempt, evaluate } from "../planner/folding.ts";
import { type Task, taskOf } from "../state/wait.ts";
import type { Value } from "../types/mod.ts";
import type { Code } from "./code_builder.ts";
import type { Compiler, Operator } from "./compiler.ts";
import { union } from "./set_operations.ts";

/** Starts the input with an index. */
type Open = (index: number) => RowStream;

/** More scans than this get a function each, since V8 saves all variables of a generator when it yields. */
const MAX_INLINE_SCANS = 32;

function isKnownAtStart(expr: Expr): boolean {
  if (expr.kind !== "call") return expr.kind === "const" || expr.kind === "param";
  return !expr.type.base && !taskOf(expr.run) && expr.args.every(isKnownAtStart);
}

/** The partitions that a run may read, as far as the arguments that pass `isKnown` tell before it starts. */
export function selectedAtStart(
  plan: PartitionScan,
  params: Row,
  isKnown = isKnownAtStart,
): Table[] {
  const { members, selection } = plan.partitions;
  if (!selection) return [...members];

  const values = selection.args.map((arg) =>
    isKnown(arg) ? attempt(() => evaluateKnown(arg, params)) : undefined
  );
  const indexes = indexesOf(members);
  return selection.select(values).filter((partition) => indexes.has(partition.oid));
}

/** `EXPLAIN (GENERIC_PLAN)` has no values for its parameters. */
function evaluateKnown(expr: Expr, params: Row): Value | undefined {
  const isMissing = (part: Expr) => part.kind === "param" && params[part.index] === undefined;
  return contains(expr, isMissing) ? undefined : evaluate(expr, params);
}

const indexesByMembers = new WeakMap<readonly Table[], Map<number, number>>();

/** The index of the input that reads each partition, by its OID. */
function indexesOf(members: readonly Table[]): Map<number, number> {
  return getOrInsert(
    indexesByMembers,
    members,
    () => new Map(members.map(({ oid }, i) => [oid, i])),
  );
}

function* inTurn(indexes: readonly number[], open: Open): RowStream {
  for (const index of indexes) yield* open(index);
}

/** Merges inputs that are in order. Of equal rows, those that were read first come first. */
function* merged(
  indexes: readonly number[],
  open: Open,
  compare: (a: Row, b: Row) => number,
): RowStream {
  // The next row of each input that has one, the least last.
  const heads: { row: Row; source: RowStream }[] = [];
  function* advance(source: RowStream): Task {
    const row = yield* nextRow(source);
    if (!row) return;
    const place = partitionPoint(0, heads.length, (at) => compare(heads[at]!.row, row) > 0);
    heads.splice(place, 0, { row, source });
  }

  for (const index of indexes) yield* advance(open(index));
  for (let head; (head = heads.pop());) {
    yield head.row;
    yield* advance(head.source);
  }
}

/** Whether its code may yield, which it cannot do within an arrow function. */
function mayWait(expr: Expr): boolean {
  if (expr.kind === "call") return expr.type.base !== undefined || taskOf(expr.run) !== undefined;
  return expr.kind === "subquery";
}

/** Code for the indexes of the inputs to read, in ascending order. */
function selectedInputs(c: Compiler, { partitions }: PartitionScan): Code {
  const { members, selection } = partitions;
  if (!selection) return c.constant([...members.keys()]);

  const indexes = indexesOf(members);
  const select = (values: readonly (Value | undefined)[]) =>
    selection.select(values).flatMap(({ oid }) => indexes.get(oid) ?? []).sort((a, b) => a - b);
  // A value that fails excludes nothing, since another condition may guard it.
  const values = selection.args.map((arg) =>
    contains(arg, mayWait) ? c.expr(arg) : c.js`${attempt}(() => ${c.expr(arg)})`
  );
  return c.js`${select}([${values.join()}])`;
}

export function partitionScan(c: Compiler, plan: PartitionScan): Operator {
  const { inputs, columns, slots } = plan;
  const { members, selection, order } = plan.partitions;
  const { locks, partitionLocks } = c.scope.analysis;
  if (selection) partitionLocks.push((params) => selectedAtStart(plan, params));
  else for (const member of members) locks.push([member, "access share"]);

  const isPlain = !selection && !order?.merges;
  if (isPlain && inputs.length > 0 && inputs.length <= MAX_INLINE_SCANS) return union(c, plan);

  const keys = order?.merges ? keyExprs(order.keys) : [];
  const read = slots.filter((slot) => c.isRead(slot));
  const cases = inputs.map((input, i) => {
    const columnOf = (slot: number) => columns[i]![slots.indexOf(slot)];
    const own = keys.map((key) =>
      rewrite(key, (part) => part.kind === "slot" ? columnOf(part.slot) : undefined)
    );
    return `case ${i}: return ${
      c.stream(input, [...own, ...read.map((slot) => columnOf(slot)!)])
    };`;
  });

  const sources = `${selectedInputs(c, plan)}, (index) => { switch (index) { ${cases.join("")} } }`;
  const rows = order?.merges
    ? c.js`${merged}(${sources}, ${rowComparator(order.keys)})`
    : c.js`${inTurn}(${sources})`;
  return c.reader(rows, read, keys.length);
}
