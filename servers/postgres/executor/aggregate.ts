// An input row of an aggregate has the keys, then for each call its filter, arguments and sort keys.
// A group has the keys, an accumulator for each call, then the index of its grouping set.
import { isRoutine } from "../catalog/objects.ts";
import type { Accumulator, Implementation } from "../functions/mod.ts";
import { constant, type Expr } from "../plan/expr.ts";
import { type AggregateCall, groupingKeys, isVolatile, keyExprs, type Plan } from "../plan/plan.ts";
import type { Task } from "../state/wait.ts";
import { rowBytes, valueBytes } from "../storage/sizes.ts";
import type { Of } from "../syntax/ast.ts";
import type { Value } from "../types/mod.ts";
import type { Code } from "./code_builder.ts";
import { followedBy } from "./combinators.ts";
import type { Compiler, Operator } from "./compiler.ts";
import { GroupTable, type Reducer, Rollup, sortedGroups } from "./grouping.ts";
import { inGroupOrder } from "./hash_order.ts";
import { findKey, KEY_BYTES } from "./key_table.ts";
import { sortWithPauses } from "./sorters/paused_sort.ts";
import {
  ascendingOrder,
  isRow,
  type Row,
  rowComparator,
  rowHasher,
  type RowStream,
} from "../plan/rows.ts";
import type { Workspace } from "./workspace.ts";
import { MAX_QUICKSORT_LENGTH, sortRows } from "./sorting.ts";

type Aggregate = Of<Plan, "aggregate">;
/** The result of an aggregate that sorts its input is a task, since that may take seconds. */
type Create = (workspace: Workspace) => Pick<Accumulator, "add"> & {
  result: Implementation<Value | Task<Value>>;
};

const ACCUMULATOR_BYTES = 80;

/** Whether the order of its input matters to a call with DISTINCT or ORDER BY. PostgreSQL sorts for both. */
function sortsInput(c: Compiler, { name, distinct, order }: AggregateCall): boolean {
  const isCount = () => name === "count" && !c.backend.catalog.named(name).some(isRoutine);
  return order.length > 0 || (distinct && !isCount());
}

/** Passes on only the first of equal arguments. `isSorted` says that they are counted where they are kept. */
function deduplicated(call: AggregateCall, isSorted: boolean): Create {
  const create: Create = isSorted ? sorting(call) : call.create;
  const hash = rowHasher(call.args);
  return (workspace) => {
    const state = create(workspace);
    const seen = new Set();
    return {
      add(...row) {
        if (seen.size === seen.add(hash(row)).size) return;
        if (!isSorted) workspace.grow(KEY_BYTES + valueBytes(row[0]!));
        state.add(...row);
      },
      result: (...direct) => state.result(...direct),
    };
  };
}

/** It is given the arguments followed by the sort keys. */
function sorting({ create, args, order, distinct }: AggregateCall): Create {
  const byKeys = rowComparator(order, args.length);
  const byArguments = ascendingOrder(args);
  const compare = distinct ? (a: Row, b: Row) => byKeys(a, b) || byArguments(a, b) : byKeys;
  return (workspace) => {
    const { scheduler } = workspace.backend;
    const rows: Row[] = [];
    return {
      add(...row) {
        workspace.grow(rowBytes(row));
        rows.push(row);
      },
      *result(...direct) {
        const state = create();
        const sorted = rows.length <= MAX_QUICKSORT_LENGTH
          ? sortRows(rows, compare)
          : yield* sortWithPauses(scheduler, rows, compare);
        for (const row of sorted) {
          state.add(...row.slice(0, args.length));
          if (--scheduler.fuel < 0) yield* scheduler.pause();
        }
        return state.result(...direct);
      },
    };
  };
}

function hasLargeState({ slot: { type } }: AggregateCall): boolean {
  return type.length < 0 && type.category !== "N";
}

/** Counts the largest input of a group, since an aggregate such as `max` may keep it. */
function measured({ create }: AggregateCall): Create {
  return (workspace) => {
    const state = create();
    let largest = 0;
    return {
      add(...row) {
        const bytes = rowBytes(row);
        workspace.grow(Math.max(0, bytes - largest));
        largest = Math.max(largest, bytes);
        state.add(...row);
      },
      result: (...direct) => state.result(...direct),
    };
  };
}

function creator(c: Compiler, call: AggregateCall, hasGroups: boolean): Create {
  if (call.distinct) return deduplicated(call, sortsInput(c, call));
  if (call.order.length > 0) return sorting(call);
  if (!call.name.endsWith("agg")) {
    return hasGroups && hasLargeState(call) ? measured(call) : call.create;
  }
  // These keep all their input.
  return (workspace) => {
    const state = call.create();
    return {
      add(...row) {
        for (const value of row) workspace.grow(valueBytes(value));
        state.add(...row);
      },
      result: () => state.result(),
    };
  };
}

/** The filter of a call, if any, and its inputs, which are NULL for a row that fails the filter. */
export function guardedInputs(c: Compiler, filter: Expr | undefined, inputs: Expr[]): Expr[] {
  if (!filter) return inputs;
  const passes = c.scope.newSlot(filter.type);
  return [
    { kind: "let", type: filter.type, slot: passes.slot, args: [filter, passes] },
    ...inputs.map((input): Expr => (
      { kind: "case", type: input.type, args: [passes, input, constant(input.type, null)] }
    )),
  ];
}

/** Adds the `values` of an input row to the accumulators of `group`. */
function accumulation({ keys, calls }: Aggregate, values: Code[]): Code {
  const rest = values.slice(keys.length);
  return calls.map(({ filter, args, order, strict }, i) => {
    const tests = rest.splice(0, filter ? 1 : 0);
    const inputs = rest.splice(0, args.length + order.length);
    if (strict) tests.push(...args.map((_, at) => `${inputs[at]} !== null`));
    return `if (${tests.join(" && ") || true}) group[${keys.length + i}].add(${inputs});`;
  }).join("");
}

function compileReducer(c: Compiler, plan: Aggregate, inputs: Expr[]): Code {
  const { keys, calls } = plan;
  const values = inputs.map((_, i) => `row[${i}]`);
  const states = calls.map((call) => c.js`${creator(c, call, true)}(workspace)`);
  return c.js`{
    keys: ${groupingKeys(plan)}, groupBytes: ${ACCUMULATOR_BYTES * calls.length},
    start: (row, workspace) => [${[...values.slice(0, keys.length), ...states, 0].join()}],
    add(group, row) { ${accumulation(plan, values)} },
  }`;
}

/** The groups of all grouping sets. `source` is given the table of the first. */
function* hashedGroups(
  workspace: Workspace,
  reducer: Reducer,
  sets: number[][],
  source: (table: GroupTable) => RowStream,
): RowStream {
  const tables = sets.map(() => new GroupTable(workspace, reducer));
  const omitted = sets.map((set) => [...reducer.keys.keys()].filter((key) => !set.includes(key)));
  sets.forEach((set, i) => set.length === 0 && tables[i]!.groupOf(reducer.keys.map(() => null)));
  for (const item of source(tables[0]!)) {
    if (!isRow(item)) {
      yield item;
      continue;
    }
    workspace.backend.scheduler.fuel -= sets.length;
    for (let set = 0; set < sets.length; set++) {
      const row = item.slice();
      for (const key of omitted[set]!) row[key] = null;
      if (tables[set]!.reduce(row)) yield* tables[set]!.overflow!.flush();
    }
  }
  for (const [set, table] of tables.entries()) {
    for (const groups of [table.groups, table.spilledGroups()]) {
      for (const item of groups) {
        if (isRow(item)) (item as Value[])[item.length - 1] = set;
        yield item;
      }
    }
  }
}

/** Adds rows to the groups that `table` has room for, and yields only the others. */
function accumulatingLoop(c: Compiler, plan: Aggregate, inputs: Expr[], table: Code): Code {
  const values = inputs.map(() => c.local()), key = values.slice(0, plan.keys.length);
  return c.forEach(
    plan.inputs[0]!,
    `${inputs.map((input, i) => `${values[i]} = ${c.expr(input)};`).join("")}
    const id = ${findKey(table, key.slice(0, groupingKeys(plan).length))};
    const group = id < 0 ? ${table}.groupOf([${key}]) : ${table}.groups[id];
    if (group === undefined) yield [${values}];
    else { ${accumulation(plan, values)} }`,
  );
}

/** Yields each group of a sorted input before it computes any argument for the next. */
function stepwiseGroups(c: Compiler, plan: Aggregate, inputs: Expr[]): Code {
  const { keys } = plan;
  const each = c.js`const row = ${c.row(keys)};
    if (group && ${
    ascendingOrder(groupingKeys(plan))
  }(group, row) !== 0) { yield group; group = null; }
    group ??= reducer.start(row, workspace.clear());
    reducer.add(group, row.concat(${c.row(inputs.slice(keys.length))}));`;
  return `const workspace = ${c.workspace(plan)}, reducer = ${compileReducer(c, plan, inputs)};
    let group; ${c.forEach(plan.inputs[0]!, `{ ${each} }`)} if (group) yield group;`;
}

/** Like `stepwiseGroups()`, for the sets of a ROLLUP. */
function stepwiseRollup(c: Compiler, plan: Aggregate, inputs: Expr[]): Code {
  const reducer = compileReducer(c, plan, inputs);
  const each = `const row = ${c.row(plan.keys)};
    yield* rollup.finished(row);
    rollup.add(row.concat(${c.row(inputs.slice(plan.keys.length))}));`;
  return c.js`const rollup = new ${Rollup}(${c.workspace(plan)}, ${reducer}, ${plan.sets});
    ${c.forEach(plan.inputs[0]!, `{ ${each} }`)} yield* rollup.finished();`;
}

function groupStream(c: Compiler, plan: Aggregate, inputs: Expr[]): Code {
  if (plan.sorted && plan.sets.length > 1) {
    return c.call(c.subroutine(() => stepwiseRollup(c, plan, inputs)));
  }
  if (plan.sorted && inputs.some(isVolatile)) {
    return c.call(c.subroutine(() => stepwiseGroups(c, plan, inputs)));
  }

  const common = `${c.workspace(plan)}, ${compileReducer(c, plan, inputs)}`;
  if (plan.sorted) return c.js`${sortedGroups}(${common}, ${c.stream(plan.inputs[0]!, inputs)})`;
  const table = c.scope.analysis.slotCount++;
  const source = plan.sets.length > 1
    ? c.stream(plan.inputs[0]!, inputs)
    : c.call(c.subroutine(() => accumulatingLoop(c, plan, inputs, c.read(table))));
  return c.js`${hashedGroups}(${common}, ${plan.sets}, (${c.fill(table)}) => ${source})`;
}

/** Without keys there is one group, and no need for a table. */
function totalStream(c: Compiler, plan: Aggregate, inputs: Expr[]): Code {
  return c.call(c.subroutine(() => {
    const values = inputs.map(() => c.local());
    const each = inputs.map((input, i) => `${values[i]} = ${c.expr(input)};`).join("");
    const states = plan.calls.map((call) => c.js`${creator(c, call, false)}(workspace)`);
    return `const workspace = ${c.workspace(plan)}, group = [${[...states, 0]}];
      ${c.forEach(plan.inputs[0]!, each + accumulation(plan, values))} yield group;`;
  }));
}

export function aggregate(c: Compiler, plan: Aggregate): Operator {
  const { keys, calls, slots, sets } = plan;
  const states = calls.map(({ slot }) => slot.slot);
  for (const { slot, directArgs } of calls) if (directArgs.some(isVolatile)) c.read(slot.slot);
  const finish = c.assign(states, (i) => {
    const result = `${c.read(states[i]!)}.result(${
      calls[i]!.directArgs.map((arg) => c.expr(arg))
    })`;
    return sortsInput(c, calls[i]!) ? `yield* ${result}` : result;
  });
  const inputs = keys.concat(
    calls.flatMap(({ filter, args, order }) =>
      guardedInputs(c, filter, args.concat(keyExprs(order)))
    ),
  );
  const stream = keys.length === 0 && sets.length === 1 ? totalStream : groupStream;
  const groups = stream(c, plan, inputs);
  const ordered = plan.expectedGroups
    ? c.js`${inGroupOrder}(x.backend, ${groupingKeys(plan)}, ${plan.expectedGroups}, ${groups})`
    : groups;
  return followedBy(c.reader(ordered, slots), finish);
}
