// UNION, INTERSECT, EXCEPT, and common tables.
import { constant, type Expr } from "../plan/expr.ts";
import { isVolatile, type Plan } from "../plan/plan.ts";
import { rowBytes } from "../storage/sizes.ts";
import type { Of } from "../syntax/ast.ts";
import { int4 } from "../types/mod.ts";
import type { Code } from "./code_builder.ts";
import { concatenated, followedBy } from "./combinators.ts";
import type { Compiler, Operator } from "./compiler.ts";
import { distinctRows, GroupTable, type Reducer } from "./grouping.ts";
import { inGroupOrder } from "./hash_order.ts";
import { KeyTable } from "./key_table.ts";
import { isRow, type RowStream } from "../plan/rows.ts";
import { drained, Spool, type Workspace } from "./workspace.ts";
import { isObservable } from "../plan/observable.ts";

type SetOperation = Of<Plan, "union" | "intersect" | "except">;

function* chain(...sources: Iterable<unknown>[]): RowStream {
  for (const source of sources) yield* source as RowStream;
}

/** PostgreSQL fills a hash table before it returns a row, so a reader that stops early saves no calls. */
export function completed(c: Compiler, plan: Plan, rows: Code): Code {
  return isVolatile(plan) ? c.js`${drained}(${c.workspace()}, ${rows})` : rows;
}

export function union(c: Compiler, plan: SetOperation): Operator {
  const { inputs, columns, slots } = plan;
  if (!plan.all) {
    const rows = c.js`${chain}(${inputs.map((input, i) => c.stream(input, columns[i]!)).join()})`;
    return c.reader(
      c.js`${distinctRows}(${c.workspace(plan)}, ${columns[0]}, ${completed(c, plan, rows)})`,
      slots,
    );
  }
  const operands = inputs.map((input, side) => {
    const copy = c.assign(slots, (i) => c.expr(columns[side]![i]!));
    return followedBy(c.plan(input), copy);
  });
  return concatenated(c, operands);
}

/** Counts the rows of each operand, whose number follows the keys. */
function countingSides(keys: Expr[]): Reducer {
  return {
    keys,
    groupBytes: 0,
    start: (row) => [...row.slice(0, -1), 0, 0],
    add: (group, row) => (group[keys.length + (row.at(-1) as number)] as number)++,
  };
}

function* ofFirstOperand(groups: RowStream): RowStream {
  for (const item of groups) if (!isRow(item) || item.at(-2) !== 0) yield item;
}

function* combineCounts(workspace: Workspace, plan: SetOperation, source: RowStream): RowStream {
  const { scheduler } = workspace.backend;
  const table = new GroupTable(workspace, countingSides(plan.columns[0]!));
  for (const item of source) {
    if (!isRow(item)) yield item;
    else if (table.reduce(item)) yield* table.overflow!.flush();
  }

  const groups = ofFirstOperand(chain(table.groups, table.spilledGroups()));
  const ordered = plan.expectedGroups
    ? inGroupOrder(workspace.backend, plan.columns[0]!, plan.expectedGroups, groups)
    : groups;
  for (const item of ordered) {
    if (!isRow(item)) {
      yield item;
      continue;
    }
    if (--scheduler.fuel < 0) yield* scheduler.pause();
    const left = Math.min(item.at(-2) as number, plan.all ? Infinity : 1);
    const right = item.at(-1) as number;
    for (let n = plan.kind === "except" ? left - right : Math.min(left, right); n > 0; n--) {
      yield item;
    }
  }
}

export function intersectOrExcept(c: Compiler, plan: SetOperation): Operator {
  const sides = plan.inputs.map((input, i) =>
    c.stream(input, [...plan.columns[i]!, constant(int4, i)])
  );
  const rows = c.js`${combineCounts}(${c.workspace(plan)}, ${plan}, ${chain}(${sides.join()}))`;
  return c.reader(rows, plan.slots);
}

function* recurse(
  workspace: Workspace,
  { all, columns }: Of<Plan, "recursive">,
  term: RowStream,
  step: (workingTable: Spool) => RowStream,
): RowStream {
  const seen = new KeyTable(columns[0]!);
  for (const spaces = [workspace.nested(), workspace.nested()];; spaces.reverse()) {
    const found = new Spool(spaces[0]!.clear());
    for (const item of term) {
      if (isRow(item)) {
        if (!all && seen.size > seen.add(item)) continue;
        if (!all) workspace.grow(rowBytes(item));
        found.push(item);
      }
      yield item;
    }
    if (found.length === 0) return;
    term = step(found);
  }
}

export function recursiveUnion(c: Compiler, plan: Of<Plan, "recursive">): Operator {
  const [initial, term] = c.repeated(() =>
    plan.inputs.map((input, i) => c.stream(input, plan.columns[i]!))
  );
  const step = `(${c.fill(plan.slots.at(-1)!)}) => ${term}`;
  const rows = c.js`${recurse}(${c.workspace(plan)}, ${plan}, ${initial}, ${step})`;
  return c.reader(rows, plan.slots.slice(0, -1));
}

export function withTable(c: Compiler, plan: Of<Plan, "with">): Operator {
  const { open, next } = c.plan(plan.inputs[0]!);
  const spool = c.fill(plan.slots[0]!);
  const source = plan.inputs[1]!;
  const finish = (rows: Code) => c.js`new ${Spool}(${c.workspace(plan)}).reading(${rows})`;
  const stored = c.isRepeated && isObservable(source)
    ? c.memoized(() => c.yieldEach(source, plan.columns), { source, finish })()
    : finish(c.stream(source, plan.columns));
  return {
    open: `${spool} = ${stored};
      ${plan.writes ? `x.effects.unfinished.unshift(${spool}.fetch(Infinity));` : ""} ${open}`,
    next,
  };
}
