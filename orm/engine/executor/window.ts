import {
  keyExprs,
  type Plan,
  type WindowBound,
  type WindowCall,
  type WindowFrame,
} from "../planner/plan.ts";
import { SqlError } from "../sql_error.ts";
import { search } from "../storage/btree.ts";
import type { Of } from "../syntax/ast.ts";
import type { Value } from "../types/mod.ts";
import type { Compiler } from "./compiler.ts";
import {
  generated,
  load,
  type Operator,
  type Registers,
  type Row,
  rowComparator,
  save,
} from "./runtime.ts";
import { type Partition, type Span, WINDOW_FUNCTIONS } from "./window_functions.ts";

interface Peers extends Pick<Partition, "groups" | "groupStarts"> {
  /** The first sort key of each row. */
  keys: Row;
  nullsFirst: boolean;
}

/** The index at which each run of equal rows starts, then the number of rows. */
function runStarts(rows: readonly Row[], compare: (a: Row, b: Row) => number): number[] {
  return [...rows.keys()].filter((i) => i === 0 || compare(rows[i - 1]!, rows[i]!) !== 0).concat(
    rows.length,
  );
}

/** Returns a function that gives a row's first frame index, or with `past` = 1 that after its last. */
function edge(
  { groups, groupStarts, keys, nullsFirst }: Peers,
  unit: WindowFrame["unit"],
  bound: WindowBound,
  offset: Value,
  past: 0 | 1,
): (row: number) => number {
  const { side, locate } = bound;
  if (side !== 0 && !bound.offset) return () => side < 0 ? 0 : groups.length;
  const subject = `frame ${past ? "ending" : "starting"} offset`;
  if (offset === null) throw new SqlError("22004", `${subject} must not be null`);
  const distance = locate ? 0 : Number(offset);
  if (distance < 0) throw new SqlError("22013", `${subject} must not be negative`);
  const move = (index: number, last: number) =>
    Math.max(0, Math.min(last, index + side * distance + past));
  if (unit === "rows") return (row) => move(row, groups.length);
  return (row) => {
    if (!locate || keys[row] === null) {
      return groupStarts[move(groups[row]!, groupStarts.length - 1)]!;
    }
    return search(
      keys,
      (key) => key === null ? nullsFirst ? -1 : 1 : Math.sign(locate(key, keys[row]!, offset)),
      past,
    );
  };
}

function framer(peers: Peers, frame: WindowFrame, offsets: Row): Partition["frame"] {
  const startOf = edge(peers, frame.unit, frame.start, offsets[0]!, 0);
  const endOf = edge(peers, frame.unit, frame.end, offsets[1]!, 1);
  return (row) => {
    const [start, end, group] = [startOf(row), endOf(row), peers.groups[row]!];
    if (frame.exclude === "no others") return start < end ? [[start, end]] : [];
    const [from, to] = frame.exclude === "current row"
      ? [row, row + 1]
      : peers.groupStarts.slice(group, group + 2);
    const kept: Span[] = [[start, from!], [row, frame.exclude === "ties" ? row + 1 : row], [
      to!,
      end,
    ]];
    return kept.map(([a, b]): Span => [Math.max(a, start), Math.min(b, end)]).filter(([a, b]) =>
      a < b
    );
  };
}

/** An aggregate over each row's frame. The state is kept while the frame only grows at its end. */
function movingAggregate(
  c: Compiler,
  { create, strict }: WindowCall,
  included: Row,
): (partition: Partition, row: number) => Value {
  let state = create!();
  let covered: Span | undefined;
  let result: Value;
  return ({ args, frame }, row) => {
    let spans = frame(row);
    const only = spans.length === 1 ? spans[0] : undefined;
    if (!only || only[0] !== covered?.[0] || only[1] < covered[1]) state = create!();
    else if (only[1] === covered[1]) return result;
    else spans = [[covered[1], only[1]]];
    covered = only;
    for (const [start, end] of spans) {
      for (let i = start; i < end; i++) {
        c.backend.tick();
        if (included[i] && !(strict && args[i]!.includes(null))) state.add(...args[i]!);
      }
    }
    return result = state.result();
  };
}

function compileCall(
  c: Compiler,
  call: WindowCall,
  slots: number[],
): (r: Registers, rows: Row[], peers: Peers) => Value[] {
  const [argsOf, test] = [c.row(call.args), c.test(call.filter)];
  const offsets = [call.frame.start, call.frame.end].map(({ offset }) =>
    offset ? c.expr(offset) : () => 0
  );
  return (r, rows, peers) => {
    const included = rows.map((row) => load(r, slots, row) && test(r));
    const args = rows.map((row, i) => included[i] && load(r, slots, row) ? argsOf(r) : []);
    const partition = {
      ...peers,
      args,
      frame: framer(peers, call.frame, offsets.map((offset) => offset(r))),
    };
    const compute = call.create
      ? movingAggregate(c, call, included)
      : WINDOW_FUNCTIONS[call.name]![1];
    return rows.map((_, row) => compute(partition, row));
  };
}

/** Computes window functions over an input that is sorted by partition and order. */
export function windowAggregate(c: Compiler, plan: Of<Plan, "window">): Operator {
  const slots = c.live(plan.inputs[0]!);
  const keysOf = c.row(keyExprs([...plan.partition, ...plan.order]));
  const collect = c.collector(plan.inputs[0]!, (r) => save(r, slots).concat(keysOf(r)));
  const orderAt = slots.length + plan.partition.length;
  const [byPartition, byOrder] = [
    rowComparator(plan.partition, slots.length),
    rowComparator(plan.order, orderAt),
  ];
  const calls = plan.calls.map((call) => compileCall(c, call, slots));
  return generated(function* (r) {
    const all = collect(r);
    const starts = runStarts(all, byPartition);
    for (let p = 1; p < starts.length; p++) {
      const rows = all.slice(starts[p - 1], starts[p]);
      const groupStarts = runStarts(rows, byOrder);
      let group = -1;
      const groups = rows.map((_, i) => groupStarts[group + 1] === i ? ++group : group);
      const peers = {
        groups,
        groupStarts,
        keys: rows.map((row) => row[orderAt]!),
        nullsFirst: plan.order[0]?.nullsFirst ?? false,
      };
      const results = calls.map((call) => call(r, rows, peers));
      for (const [i, row] of rows.entries()) {
        yield load(r, slots, row) && load(r, plan.slots, results.map((values) => values[i]!));
      }
    }
  });
}
