import type { Expr } from "../planner/expr.ts";
import type { Plan } from "../planner/plan.ts";
import type { Of } from "../syntax/ast.ts";
import type { Compiler } from "./compiler.ts";
import {
  EMPTY,
  generated,
  load,
  type Operator,
  type Registers,
  replay,
  type Row,
  rowHasher,
  save,
} from "./runtime.ts";

export function nestedLoop(c: Compiler, { inputs, type }: Of<Plan, "join">): Operator {
  const { backend } = c;
  const [openOuter, openInner] = inputs.map((input) => c.plan(input));
  const nullable = type === "left" ? c.live(inputs[1]!) : undefined;
  return (r) => {
    const outer = openOuter!(r);
    let inner = EMPTY;
    return () => {
      backend.tick();
      if (inner()) return true;
      while (outer()) {
        inner = openInner!(r);
        if (inner()) return true;
        inner = EMPTY;
        if (nullable) return load(r, nullable, []);
      }
      return false;
    };
  };
}

/** Returns a function that stores the rows of `input` and can look up those that match the probes. */
function hashTable(c: Compiler, input: Plan, { keys, probes }: { keys: Expr[]; probes: Expr[] }) {
  const slots = c.live(input);
  const [keyOf, probeOf, hash] = [c.row(keys), c.row(probes), rowHasher(keys)];
  const collect = c.collector(input, (r) => {
    const row = save(r, slots);
    const key = keyOf(r);
    row.push(key.includes(null) ? null : hash(key));
    return row;
  });
  return c.memoized(input, (r: Registers) => {
    const rows: Row[] = collect(r);
    const buckets = new Map<unknown, Row[]>();
    for (const row of rows) {
      const key = row[slots.length];
      if (key !== null && !buckets.get(key)?.push(row)) buckets.set(key, [row]);
    }
    return {
      slots,
      rows,
      matches: () => buckets.size > 0 ? buckets.get(hash(probeOf(r))) : undefined,
    };
  });
}

export function hashLookup(c: Compiler, plan: Of<Plan, "hash">): Operator {
  const tableOf = hashTable(c, plan.inputs[0]!, plan);
  return (r) => {
    const table = tableOf(r);
    const rows = table.matches();
    return rows ? replay(r, table.slots, rows) : EMPTY;
  };
}

export function fullJoin(c: Compiler, plan: Of<Plan, "fullJoin">): Operator {
  const [left, right] = plan.inputs as [Plan, Plan];
  const [open, leftSlots, tableOf, test] = [
    c.plan(left),
    c.live(left),
    hashTable(c, right, plan),
    c.test(...plan.conditions),
  ];
  return generated(function* (r) {
    const { slots, rows, matches } = tableOf(r);
    const unmatched = new Set(rows);
    for (const next = open(r); next();) {
      const found = matches()?.filter((row) => load(r, slots, row) && test(r));
      for (const row of found?.length ? found : [[]]) {
        unmatched.delete(row);
        yield load(r, slots, row);
      }
    }
    load(r, leftSlots, []);
    for (const row of unmatched) yield load(r, slots, row);
  });
}
