import type { Accumulator } from "../functions/mod.ts";
import { type AggregateCall, isVolatile, keyExprs, type Plan } from "../planner/plan.ts";
import type { Of } from "../syntax/ast.ts";
import { type Compiler, rowBytes } from "./compiler.ts";
import {
  firstOccurrence,
  generated,
  load,
  type Operator,
  type Registers,
  type Row,
  rowComparator,
  rowHasher,
  startsRun,
} from "./runtime.ts";

const ACCUMULATOR_BYTES = 200;

interface Group {
  key: Row;
  states: Accumulator[];
}

/** Wraps an aggregate with DISTINCT or ORDER BY. It is given the arguments followed by the sort keys. */
function buffered(
  c: Compiler,
  { create, args, order, distinct }: AggregateCall,
): () => Accumulator {
  const compare = order.length > 0
    ? rowComparator(order, args.length)
    : rowComparator(args.map((expr) => ({ expr, descending: false, nullsFirst: false })));
  const hash = rowHasher(args);
  return () => {
    const rows: Row[] = [];
    const isFirst = distinct && firstOccurrence(hash);
    let bytes = 0;
    return {
      add(...row) {
        if (isFirst && !isFirst(row)) return;
        c.backend.checkMemory(bytes += rowBytes(row));
        rows.push(row);
      },
      result(...direct) {
        const state = create();
        for (const row of rows.sort(compare)) state.add(...row.slice(0, args.length));
        return state.result(...direct);
      },
    };
  };
}

function feeder(
  c: Compiler,
  { args, order, filter, strict }: AggregateCall,
): (state: Accumulator, r: Registers, set: number) => void {
  const inputs = [...args, ...keyExprs(order)];
  if (!filter && inputs.length === 0) return (state) => state.add();
  if (!filter && inputs.length === 1 && !isVolatile(inputs[0]!)) {
    const read = c.expr(inputs[0]!);
    return (state, r) => {
      const value = read(r);
      if (value !== null || !strict) state.add(value);
    };
  }
  const [test, read] = [c.test(filter), c.row(inputs)];
  // A row is evaluated once, for the first grouping set.
  let values: Row | undefined;
  return (state, r, set) => {
    if (set === 0) values = test(r) ? read(r) : undefined;
    if (!values) return;
    if (!strict || !values.slice(0, args.length).includes(null)) state.add(...values);
  };
}

export function aggregate(
  c: Compiler,
  { inputs, keys, sets, calls, slots, sorted }: Of<Plan, "aggregate">,
): Operator {
  const [open, keyOf, hash] = [c.plan(inputs[0]!), c.row(keys), rowHasher(keys)];
  const creators = calls.map((call) =>
    call.distinct || call.order.length > 0 ? buffered(c, call) : call.create
  );
  const feeders = calls.map((call) => feeder(c, call));
  const directArgs = calls.map((call) => c.row(call.directArgs));
  // A key that is in no set depends on a primary key that is in all of them.
  const omitted = sets.map((set) => sets.flat().filter((key) => !set.includes(key)));
  const accumulate = (r: Registers) => {
    const tables = sets.map(() => new Map<unknown, Group>());
    let bytes = 0;
    const groupOf = (set: number, all: Row) => {
      const key = omitted[set]!.length === 0
        ? all
        : all.map((value, i) => omitted[set]!.includes(i) ? null : value);
      const hashed = hash(key);
      let group = tables[set]!.get(hashed);
      if (group) return group;
      c.backend.checkMemory(bytes += rowBytes(key) + ACCUMULATOR_BYTES * calls.length);
      tables[set]!.set(hashed, group = { key, states: creators.map((create) => create()) });
      return group;
    };
    sets.forEach((set, i) => set.length === 0 && groupOf(i, keys.map(() => null)));
    for (const next = open(r); next();) {
      const key = keyOf(r);
      for (let set = 0; set < sets.length; set++) {
        const { states } = groupOf(set, key);
        for (let i = 0; i < states.length; i++) feeders[i]!(states[i]!, r, set);
      }
    }
    return tables;
  };
  function* runs(r: Registers): Iterable<Group> {
    const isNew = startsRun(hash);
    let group: Group | undefined;
    for (const next = open(r); next();) {
      const [key, previous] = [keyOf(r), group];
      if (isNew(key)) group = { key, states: creators.map((create) => create()) };
      group!.states.forEach((state, i) => feeders[i]!(state, r, 0));
      if (previous && previous !== group) yield previous;
    }
    if (group) yield group;
  }
  return generated(function* (r) {
    for (const [set, groups] of (sorted ? [{ values: () => runs(r) }] : accumulate(r)).entries()) {
      for (const { key, states } of groups.values()) {
        load(r, slots, key);
        states.forEach((state, i) =>
          r[slots[key.length + i]!] = state.result(...directArgs[i]!(r))
        );
        yield r[slots.at(-1)!] = set;
      }
    }
  });
}
