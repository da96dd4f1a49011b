import { homeOf } from "../catalog/inherited_tuples.ts";
import { isVolatile, keyExprs, type Plan } from "../planner/plan.ts";
import { SqlError } from "../sql_error.ts";
import type { Tuple } from "../storage/versions.ts";
import type { Of } from "../syntax/ast.ts";
import { aggregate } from "./aggregate.ts";
import type { Compiler } from "./compiler.ts";
import { fullJoin, hashLookup, nestedLoop } from "./joins.ts";
import { modify } from "./modify.ts";
import {
  EMPTY,
  filtered,
  load,
  type Operator,
  type Registers,
  replay,
  type Row,
  rowComparator,
  rowHasher,
  save,
  startsRun,
} from "./runtime.ts";
import { functionScan, tableScan } from "./scans.ts";
import {
  commonTableScan,
  deduplicator,
  intersectOrExcept,
  recursiveUnion,
  union,
  withTable,
} from "./set_operations.ts";
import { sortRows } from "./sorting.ts";
import { windowAggregate } from "./window.ts";

function values(c: Compiler, plan: Of<Plan, "values">): Operator {
  const rows = plan.rows.map((row) => c.row(row));
  return (r) => {
    let index = 0;
    return () => index < rows.length && load(r, plan.slots, rows[index++]!(r));
  };
}

function filter(c: Compiler, { inputs, conditions }: Of<Plan, "filter">): Operator {
  const { backend } = c;
  const open = c.plan(inputs[0]!);
  const tests = conditions.map((condition) => c.expr(condition));
  return (r) => {
    const next = open(r);
    return () => {
      while (next()) {
        let passed = 0;
        while (passed < tests.length && tests[passed]!(r) === true) passed++;
        if (passed === tests.length) return true;
        backend.tick();
      }
      return false;
    };
  };
}

function project(c: Compiler, plan: Of<Plan, "project">): Operator {
  const open = c.plan(plan.inputs[0]!);
  const items = plan.exprs.flatMap((expr, i) =>
    c.isRead(plan.slots[i]!) || isVolatile(expr)
      ? { slot: plan.slots[i]!, evaluate: c.expr(expr) }
      : []
  );
  return (r) => {
    const next = open(r);
    return () => {
      if (!next()) return false;
      for (const { slot, evaluate } of items) r[slot] = evaluate(r);
      return true;
    };
  };
}

function sort(c: Compiler, { inputs, keys }: Of<Plan, "sort">): Operator {
  const slots = c.live(inputs[0]!);
  const keysOf = c.row(keyExprs(keys));
  const collect = c.collector(inputs[0]!, (r) => save(r, slots).concat(keysOf(r)));
  const compare = rowComparator(keys, slots.length);
  return (r) => replay(r, slots, sortRows(collect(r), compare));
}

function distinct(c: Compiler, { inputs, keys, sorted }: Of<Plan, "distinct">): Operator {
  const [open, keyOf] = [c.plan(inputs[0]!), c.row(keys)];
  return (r) => {
    const isNew = sorted ? startsRun(rowHasher(keys)) : deduplicator(c, keys);
    return filtered(open(r), () => isNew(keyOf(r)));
  };
}

function limit(c: Compiler, { inputs, count, offset, ties = [] }: Of<Plan, "limit">): Operator {
  const [open, countOf, offsetOf] = [c.plan(inputs[0]!), c.expr(count), c.expr(offset)];
  const [keyOf, compare] = [c.row(keyExprs(ties)), rowComparator(ties)];
  return (r) => {
    let toSkip = Number(offsetOf(r));
    let remaining = Number(countOf(r) ?? Infinity);
    if (toSkip < 0) throw new SqlError("2201X", "OFFSET must not be negative");
    if (remaining < 0) throw new SqlError("2201W", "LIMIT must not be negative");
    if (remaining === 0) return EMPTY;
    const next = filtered(open(r), () => toSkip-- <= 0);
    let last: Row;
    return () => {
      if (remaining === 0) return ties.length > 0 && next() && compare(last, keyOf(r)) === 0;
      if (!next()) return false;
      if (--remaining === 0) last = keyOf(r);
      return true;
    };
  };
}

function lockRows(c: Compiler, { inputs, table, tuple, locking }: Of<Plan, "lock">): Operator {
  const [open, tupleOf] = [c.plan(inputs[0]!), c.expr(tuple)];
  return (r: Registers) =>
    filtered(
      open(r),
      () => {
        const home = homeOf(table, tupleOf(r) as Tuple);
        return c.backend.transaction.lockRow(home.table, home.tuple, locking.mode, locking.wait);
      },
    );
}

export function compileNode(c: Compiler, plan: Plan): Operator {
  switch (plan.kind) {
    case "scan":
      return tableScan(c, plan);
    case "values":
      return values(c, plan);
    case "functions":
      return functionScan(c, plan);
    case "filter":
      return filter(c, plan);
    case "project":
      return project(c, plan);
    case "join":
      return nestedLoop(c, plan);
    case "fullJoin":
      return fullJoin(c, plan);
    case "hash":
      return hashLookup(c, plan);
    case "aggregate":
      return aggregate(c, plan);
    case "window":
      return windowAggregate(c, plan);
    case "sort":
      return sort(c, plan);
    case "distinct":
      return distinct(c, plan);
    case "limit":
      return limit(c, plan);
    case "lock":
      return lockRows(c, plan);
    case "union":
      return union(c, plan);
    case "intersect":
    case "except":
      return intersectOrExcept(c, plan);
    case "recursive":
      return recursiveUnion(c, plan);
    case "with":
      return withTable(c, plan);
    case "cteScan":
      return commonTableScan(c, plan);
    case "modify":
      return modify(c, plan);
  }
}
