import type { Expr } from "../plan/expr.ts";
import { evaluate } from "../planner/folding.ts";
import { isPartitionScan, isVolatile, keyExprs, pathConditions, type Plan } from "../plan/plan.ts";
import { stableBounds } from "../plan/row_comparisons.ts";
import { taskOf } from "../state/wait.ts";
import { SqlError } from "../sql_error.ts";
import type { Of } from "../syntax/ast.ts";
import type { Value } from "../types/mod.ts";
import { aggregate } from "./aggregate.ts";
import { filtered, followedBy, spoolScan } from "./combinators.ts";
import type { Compiler, Operator } from "./compiler.ts";
import { computeBesideSets, functionScan } from "./function_scan.ts";
import { distinctRows, keepingFirst, sortedGroups } from "./grouping.ts";
import { inGroupOrder } from "./hash_order.ts";
import { fullJoin, hashLookup, mergeJoin, nestedLoop } from "./joins.ts";
import { modify } from "./modify.ts";
import { partitionScan } from "./partition_scan.ts";
import { lockRows } from "./row_locks.ts";
import { type Row, rowComparator } from "../plan/rows.ts";
import { tableScan } from "./scans.ts";
import {
  completed,
  intersectOrExcept,
  recursiveUnion,
  union,
  withTable,
} from "./set_operations.ts";
import { Sorter, sortStream } from "./sorters/sorter.ts";
import { windowAggregate } from "./window.ts";

function isInterpretable(expr: Expr): boolean {
  return expr.kind === "const" || expr.kind === "param" ||
    (expr.kind === "call" && !taskOf(expr.run) && expr.args.every(isInterpretable));
}

function evaluateRow(row: Expr[], params: Row): Row {
  return row.map((expr) => evaluate(expr, params));
}

/** Plain rows are interpreted, as a long list of them is not worth compiling. */
function values(c: Compiler, { rows, slots }: Of<Plan, "values">): Operator {
  const index = c.local(), row = c.local();
  const cases = rows.map((exprs, i) =>
    exprs.every(isInterpretable) ? "" : `case ${i}: ${row} = ${c.row(exprs)}; break;`
  );
  const load = slots.length === 0 ? "" : c.js`${c.tick()}
    switch (${index}) { ${
    cases.join("")
  } default: ${row} = ${evaluateRow}(${rows}[${index}], x.params); }
    ${c.load(slots, row)}`;
  return {
    open: `${index} = -1;`,
    next: (end) => `if (++${index} === ${c.constant(rows.length)}) { ${end} } ${load}`,
  };
}

function gate(c: Compiler, { inputs, conditions }: Of<Plan, "filter">): Operator {
  const isOpen = c.local();
  const test = c.test(conditions);
  const { open, next } = c.plan(inputs[0]!);
  return {
    open: `if (${isOpen} = ${test}) { ${open} }`,
    next: (end) => `if (!${isOpen}) { ${end} } ${next(end)}`,
  };
}

function filter(c: Compiler, { inputs: [input], conditions }: Of<Plan, "filter">): Operator {
  if (input?.kind === "scan") {
    const bounds = stableBounds(pathConditions(input) ?? [], input.slots);
    return c.keeping(bounds, () => tableScan(c, input, conditions));
  }

  const test = c.test(conditions);
  return filtered(c.plan(input!), test);
}

function project(c: Compiler, plan: Of<Plan, "project">): Operator {
  const { inputs, slots, exprs } = plan;
  const computed = computeBesideSets(c, plan);
  exprs.forEach((expr, i) => !c.isRead(slots[i]!) && isVolatile(expr) && c.read(slots[i]!));
  const compute = c.assign(
    slots,
    (i) => computed.includes(slots[i]!) ? c.read(slots[i]!) : c.expr(exprs[i]!),
  );
  return followedBy(c.plan(inputs[0]!), compute);
}

function sort(c: Compiler, plan: Of<Plan, "sort">): Operator {
  const { inputs: [input], keys, bound: [count, offset] = [] } = plan;
  const slots = c.live(input!);
  const bound = count && `Number(${c.expr(count)} ?? Infinity) + Number(${c.expr(offset!)})`;
  const sorter = c.js`new ${Sorter}(${c.workspace(plan)}, ${rowComparator(keys)}, ${bound})`;
  const rows = c.stream(input!, [...keyExprs(keys), ...slots]);
  return c.reader(
    c.js`yield* ${sortStream}(${sorter}, ${rows}, ${plan.stable === true})`,
    slots,
    keys.length,
  );
}

function distinct(c: Compiler, plan: Of<Plan, "distinct">): Operator {
  const { inputs: [input], keys } = plan;
  const slots = c.live(input!);
  const rows = c.stream(input!, [...keys, ...slots]);
  const firsts = plan.sorted
    ? c.js`${sortedGroups}(${c.workspace(plan)}, ${keepingFirst(keys)}, ${rows})`
    : c.js`${distinctRows}(${c.workspace(plan)}, ${keys}, ${completed(c, plan, rows)})`;
  const ordered = plan.expectedGroups
    ? c.js`${inGroupOrder}(x.backend, ${keys}, ${plan.expectedGroups}, ${firsts})`
    : firsts;
  return c.reader(ordered, slots, keys.length);
}

function offsetOf(value: Value): number {
  if (Number(value) < 0) throw new SqlError("2201X", "OFFSET must not be negative");
  return Number(value);
}

function countOf(value: Value): number {
  if (Number(value) < 0) throw new SqlError("2201W", "LIMIT must not be negative");
  return Number(value ?? Infinity);
}

function limit(c: Compiler, { inputs, count, offset, ties }: Of<Plan, "limit">): Operator {
  const toSkip = c.local(), remaining = c.local(), last = c.local();
  const key = ties && c.row(keyExprs(ties));
  const { open, next } = filtered(c.plan(inputs[0]!), `(${toSkip}-- <= 0)`);
  const checkTies = (end: string) =>
    c.js`if (${remaining} === 0) ${last} = ${key};
    else if (${last} && ${rowComparator(ties!)}(${last}, ${key}) !== 0) { ${end} }`;
  return {
    open: c.js`${toSkip} = ${offsetOf}(${c.expr(offset)}); ${last} = null;
      if ((${remaining} = ${countOf}(${c.expr(count)})) > 0) { ${open} }`,
    next: (end) =>
      `if (--${remaining} < 0 && ${last} === null) { ${end} } ${next(end)} ${
        ties ? checkTies(end) : ""
      }`,
  };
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
      return plan.isGate ? gate(c, plan) : filter(c, plan);
    case "project":
      return project(c, plan);
    case "join":
      return nestedLoop(c, plan);
    case "mergeJoin":
      return mergeJoin(c, plan);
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
      return isPartitionScan(plan) ? partitionScan(c, plan) : union(c, plan);
    case "intersect":
    case "except":
      return intersectOrExcept(c, plan);
    case "recursive":
      return recursiveUnion(c, plan);
    case "with":
      return withTable(c, plan);
    case "cteScan":
      return spoolScan(c, c.read(plan.source.slot), plan.slots);
    case "modify":
      return modify(c, plan);
  }
}
