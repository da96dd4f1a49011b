// UNION, INTERSECT, EXCEPT, and common tables.
import type { Expr } from "../planner/expr.ts";
import type { Plan } from "../planner/plan.ts";
import type { Of } from "../syntax/ast.ts";
import { type Compiler, rowBytes } from "./compiler.ts";
import {
  type Cursor,
  EMPTY,
  executionOf,
  firstOccurrence,
  generated,
  load,
  type Operator,
  type Registers,
  type Row,
  rowHasher,
} from "./runtime.ts";

/** The rows of a common table by index, computed on demand. */
type RowStore = (index: number) => Row | undefined;

function operands(
  c: Compiler,
  { inputs, columns }: { inputs: Plan[]; columns: Expr[][] },
): ((r: Registers) => Iterable<Row>)[] {
  return inputs.map((input, i) => {
    const [open, read] = [c.plan(input), c.row(columns[i]!)];
    return function* (r) {
      for (const next = open(r); next();) yield read(r);
    };
  });
}

/** Returns a test that holds for the first of equal rows, within the memory limit. */
export function deduplicator(c: Compiler, columns: readonly Expr[]): (row: Row) => boolean {
  const isFirst = firstOccurrence(rowHasher(columns));
  let bytes = 0;
  return (row) => {
    if (!isFirst(row)) return false;
    c.backend.checkMemory(bytes += rowBytes(row));
    return true;
  };
}

export function union(c: Compiler, plan: Of<Plan, "union" | "intersect" | "except">): Operator {
  const sides = operands(c, plan);
  return generated(function* (r) {
    const isNew = deduplicator(c, plan.columns[0]!);
    for (const side of sides) {
      for (const row of side(r)) if (plan.all || isNew(row)) yield load(r, plan.slots, row);
    }
  });
}

export function intersectOrExcept(
  c: Compiler,
  plan: Of<Plan, "union" | "intersect" | "except">,
): Operator {
  const [left, right] = plan.inputs.map((input, i) => c.collector(input, c.row(plan.columns[i]!)));
  const hash = rowHasher(plan.columns[0]!);
  return generated(function* (r) {
    const counts = new Map<unknown, number>();
    for (const key of right!(r).map(hash)) counts.set(key, (counts.get(key) ?? 0) + 1);
    for (const row of plan.all ? left!(r) : left!(r).filter(firstOccurrence(hash))) {
      const key = hash(row);
      const count = counts.get(key) ?? 0;
      if (count > 0) counts.set(key, count - 1);
      if (count > 0 === (plan.kind === "intersect")) yield load(r, plan.slots, row);
    }
  });
}

export function recursiveUnion(c: Compiler, plan: Of<Plan, "recursive">): Operator {
  const [initial, step] = operands(c, plan);
  const slots = plan.slots.slice(0, -1);
  return generated(function* (r) {
    const isNew = deduplicator(c, plan.columns[0]!);
    for (let term = initial!;; term = step!) {
      const rows: Row[] = [];
      for (const row of term(r)) {
        if (!plan.all && !isNew(row)) continue;
        rows.push(row);
        yield load(r, slots, row);
      }
      if (rows.length === 0) return;
      r[plan.slots.at(-1)!] = ((index) => rows[index]) satisfies RowStore;
    }
  });
}

export function withTable(
  c: Compiler,
  { inputs, columns, slots, writes }: Of<Plan, "with">,
): Operator {
  const [body, open] = inputs.map((input) => c.plan(input));
  const read = c.row(columns);
  return (r) => {
    const rows: Row[] = [];
    let next: Cursor | undefined;
    let bytes = 0;
    const store: RowStore = (index) => {
      next ??= open!(r);
      while (rows.length <= index && next()) {
        rows.push(read(r));
        c.backend.checkMemory(bytes += rowBytes(rows.at(-1)!));
      }
      if (rows.length <= index) next = EMPTY;
      return rows[index];
    };
    if (writes) executionOf(r).effects.unfinished.unshift(() => store(Infinity));
    r[slots[0]!] = store;
    return body!(r);
  };
}

export function commonTableScan(c: Compiler, { source, slots }: Of<Plan, "cteScan">): Operator {
  return (r) => {
    const store = r[source.slot] as RowStore;
    let index = 0;
    return () => {
      c.backend.tick();
      const row = store(index++);
      return row !== undefined && load(r, slots, row);
    };
  };
}
