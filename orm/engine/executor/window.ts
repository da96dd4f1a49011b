import { type Partition, type Span, WINDOW_FUNCTIONS } from "../functions/window.ts";
import {
  keyExprs,
  type Plan,
  type WindowBound,
  type WindowCall,
  type WindowFrame,
  type WindowGroup,
} from "../plan/plan.ts";
import { nextRow, type Row, rowComparator, type RowStream } from "../plan/rows.ts";
import { SqlError } from "../sql_error.ts";
import type { StateContext } from "../state/context.ts";
import type { Task } from "../state/wait.ts";
import { search } from "../storage/btree.ts";
import { rowBytes } from "../storage/sizes.ts";
import type { Of } from "../syntax/ast.ts";
import type { Value } from "../types/mod.ts";
import { guardedInputs } from "./aggregate.ts";
import type { Compiler, Operator } from "./compiler.ts";
import type { Workspace } from "./workspace.ts";

interface Peers extends Pick<Partition, "groups" | "groupStarts"> {
  /** The first sort key of each row. */
  keys: Row;
  nullsFirst: boolean;
}

/** Checks the offset of a bound, and returns it as a number of rows or groups. */
function distanceOf(bound: WindowBound, offset: Value, past: 0 | 1): number {
  const subject = past ? "frame ending offset" : "frame starting offset";
  if (offset === null) throw new SqlError("22004", `${subject} must not be null`);

  // The offset of RANGE is a difference of keys, which `locate` applies.
  const distance = bound.locate ? 0 : Number(offset);
  if (distance < 0) throw new SqlError("22013", `${subject} must not be negative`);
  return distance;
}

/**
 * Returns a function that gives the index of the first row of a row's frame, or with `past` = 1 the
 * index after the last row.
 */
function edge(
  { groups, groupStarts, keys, nullsFirst }: Peers,
  unit: WindowFrame["unit"],
  bound: WindowBound,
  offset: Value,
  past: 0 | 1,
): (row: number) => number {
  const { side, locate } = bound;
  const isUnbounded = side !== 0 && !bound.offset;
  if (isUnbounded) return () => side < 0 ? 0 : groups.length;

  const shift = side * distanceOf(bound, offset, past) + past;
  const move = (index: number, last: number) => Math.max(0, Math.min(last, index + shift));
  if (unit === "rows") return (row) => move(row, groups.length);

  const byGroups = (row: number) => groupStarts[move(groups[row]!, groupStarts.length - 1)]!;
  if (!locate) return byGroups;

  const sideOfNulls = nullsFirst ? -1 : 1;
  return (row) => {
    const current = keys[row]!;
    if (current === null) return byGroups(row);

    const sideOf = (key: Value) =>
      key === null ? sideOfNulls : Math.sign(locate(key, current, offset));
    return search(keys, sideOf, past);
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

/** Computes a call for a row of a partition. An aggregate does so as a task, since one frame may be all rows. */
type Evaluator =
  | { value(row: number): Value; task?: undefined }
  | { task(row: number): Task<Value> };

/** An aggregate over each row's frame. The state is kept while the frame only grows at its end. */
function movingAggregate(
  { scheduler }: StateContext,
  { create, strict }: WindowCall,
  { args, frame }: Partition,
  isIncluded: (row: number) => Value,
): (row: number) => Task<Value> {
  let state = create!();
  let covered: Span | undefined;
  let result: Value;
  return function* (row) {
    let spans = frame(row);
    const only = spans.length === 1 ? spans[0] : undefined;
    if (!only || only[0] !== covered?.[0] || only[1] < covered[1]) state = create!();
    else if (only[1] === covered[1]) return result;
    else spans = [[covered[1], only[1]]];
    covered = only;
    for (const [start, end] of spans) {
      for (let i = start; i < end; i++) {
        if (isIncluded(i) && !(strict && args[i]!.includes(null))) state.add(...args[i]!);
        if (--scheduler.fuel < 0) yield* scheduler.pause();
      }
    }
    return result = state.result();
  };
}

/** Where an input row has the filter and the arguments of a call. It starts with the window's keys. */
interface Layout {
  call: WindowCall;
  filterAt: number | undefined;
  argsAt: number;
}

/** The rows of one partition. What the calls need of each is noted as it arrives, between the input's pauses. */
class PartitionRows {
  readonly rows: Row[] = [];
  readonly #groups: number[] = [];
  readonly #groupStarts: number[] = [];
  readonly #keys: Value[] = [];
  /** For each call, its arguments in each row. */
  readonly #args: Row[][];

  constructor(
    readonly window: WindowGroup,
    readonly layouts: Layout[],
    readonly compareOrder: (a: Row, b: Row) => number,
  ) {
    this.#args = layouts.map(() => []);
  }

  add(row: Row): void {
    const { rows, layouts } = this;
    const isPeer = rows.length > 0 && this.compareOrder(rows[rows.length - 1]!, row) === 0;
    if (!isPeer) this.#groupStarts.push(rows.length);
    rows.push(row);
    this.#groups.push(this.#groupStarts.length - 1);
    this.#keys.push(row[this.window.partition.length]!);
    for (let i = 0; i < layouts.length; i++) {
      const { argsAt, call } = layouts[i]!;
      this.#args[i]!.push(row.slice(argsAt, argsAt + call.args.length));
    }
  }

  /** Ends the partition. The evaluators must be given its rows in turn. */
  evaluators(backend: StateContext, offsets: Row[]): Evaluator[] {
    const { rows } = this;
    this.#groupStarts.push(rows.length);
    const peers = {
      groups: this.#groups,
      groupStarts: this.#groupStarts,
      keys: this.#keys,
      nullsFirst: this.window.order[0]?.nullsFirst ?? false,
    };

    return this.layouts.map(({ call, filterAt }, i) => {
      const frame = framer(peers, call.frame, offsets[i]!);
      const partition = { ...peers, args: this.#args[i]!, frame };
      const isIncluded = (row: number) => filterAt === undefined || rows[row]![filterAt]!;
      if (call.create) return { task: movingAggregate(backend, call, partition, isIncluded) };
      const [, compute] = WINDOW_FUNCTIONS[call.name]!;
      return { value: (row) => compute(partition, row) };
    });
  }
}

/** Appends the results of the calls to each row. One partition at a time is held in memory. */
function* windowRows(
  workspace: Workspace,
  window: WindowGroup,
  layouts: Layout[],
  offsets: Row[],
  source: RowStream,
): RowStream {
  const compare = rowComparator(window.partition);
  const compareOrder = rowComparator(window.order, window.partition.length);
  for (let ahead = yield* nextRow(source); ahead; workspace.clear()) {
    const partition = new PartitionRows(window, layouts, compareOrder);
    const { rows } = partition;
    do {
      workspace.grow(rowBytes(ahead));
      partition.add(ahead);
    } while ((ahead = yield* nextRow(source)) && compare(rows[0]!, ahead) === 0);

    const calls = partition.evaluators(workspace.backend, offsets);
    for (let i = 0; i < rows.length; i++) {
      const row = rows[i]!.slice();
      for (const call of calls) row.push(call.task ? yield* call.task(i) : call.value(i));
      yield row;
    }
  }
}

/** Computes window functions over an input that is sorted by partition and order. */
export function windowAggregate(c: Compiler, plan: Of<Plan, "window">): Operator {
  const slots = c.live(plan.inputs[0]!);
  const inputs = keyExprs([...plan.partition, ...plan.order]);
  const layouts = plan.calls.map((call): Layout => ({
    call,
    filterAt: call.filter && inputs.length,
    argsAt: inputs.push(...guardedInputs(c, call.filter, call.args)) - call.args.length,
  }));
  const offsets = plan.calls.map(({ frame: { start, end } }) =>
    `[${[start, end].map(({ offset }) => offset ? c.expr(offset) : 0)}]`
  );
  const source = c.stream(plan.inputs[0]!, [...inputs, ...slots]);
  return c.reader(
    c.js`${windowRows}(${c.workspace(plan)}, ${plan}, ${layouts}, [${offsets.join()}], ${source})`,
    [...slots, ...plan.slots],
    inputs.length,
  );
}
