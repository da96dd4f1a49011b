import { type Partition, type Span, WINDOW_FUNCTIONS } from "../functions/window.ts";
import {
  isVolatile,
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
import { isObservable } from "../plan/observable.ts";

const RANKING = new Set(["row_number", "rank", "dense_rank", "percent_rank", "cume_dist", "ntile"]);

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
  compute?: (row: number) => Task<Row | undefined>,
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
        const values = compute ? yield* compute(i) : isIncluded(i) ? args[i] : undefined;
        if (values && !(strict && values.includes(null))) state.add(...values);
        if (--scheduler.fuel < 0) yield* scheduler.pause();
      }
    }
    return result = state.result();
  };
}

/** Computes an argument of a call for an input row. The filter follows the arguments. */
type Argument = (row: Row) => Task<Value>;

/** A call whose arguments have effects, and are computed each time that it needs them. */
function onDemand(
  backend: StateContext,
  call: WindowCall,
  partition: Partition,
  argument: (index: number, row: number) => Task<Value>,
): (row: number) => Task<Value> {
  const arity = call.args.length;
  if (call.create) {
    return movingAggregate(backend, call, partition, () => true, function* (row) {
      if (call.filter && !(yield* argument(arity, row))) return undefined;
      const values: Value[] = [];
      for (let i = 0; i < arity; i++) values.push(yield* argument(i, row));
      return values;
    });
  }

  // With row numbers for values, the function tells which row's value it takes.
  const [, compute] = WINDOW_FUNCTIONS[call.name]!;
  const args = partition.groups.map((_, row): Value[] => [row]);
  const numbered = { ...partition, args };
  return function* (row) {
    if (call.name === "ntile") {
      if (row === 0) args[0] = [yield* argument(0, 0)];
      return compute(numbered, row);
    }

    if (arity > 1) args[row]!.push(yield* argument(1, row));
    const taken = compute(numbered, row) as number | null;
    if (taken !== null) return yield* argument(0, taken);
    return arity > 2 && args[row]![1] !== null ? yield* argument(2, row) : null;
  };
}

/** A stable argument of an aggregate is computed once, since many frames may have its row. */
function isOnDemand({ create, args, filter }: WindowCall): boolean {
  return args.concat(filter ?? []).some(create ? isVolatile : isObservable);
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
  evaluators(backend: StateContext, offsets: Row[], deferred: Argument[][]): Evaluator[] {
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
      if (deferred[i]!.length > 0) {
        return {
          task: onDemand(backend, call, partition, (at, row) => deferred[i]![at]!(rows[row]!)),
        };
      }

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
  deferred: Argument[][],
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

    const calls = partition.evaluators(workspace.backend, offsets, deferred);
    for (let i = 0; i < rows.length; i++) {
      const row = rows[i]!.slice();
      for (const call of calls) row.push(call.task ? yield* call.task(i) : call.value(i));
      yield row;
    }
  }
}

/** Computes window functions over an input that is sorted by partition and order. */
export function windowAggregate(c: Compiler, plan: Of<Plan, "window">): Operator {
  const routines = plan.calls.map((call) =>
    (isOnDemand(call) ? call.args.concat(call.filter ?? []) : []).map((expr) =>
      c.subroutine(() => `return ${c.expr(expr)};`)
    )
  );
  for (const slot of routines.flat().flatMap(({ inputs }) => inputs)) c.read(slot);

  const slots = c.live(plan.inputs[0]!);
  const inputs = keyExprs([...plan.partition, ...plan.order]);
  const layouts = plan.calls.map((call): Layout => ({
    call,
    filterAt: call.filter && inputs.length,
    argsAt: isOnDemand(call)
      ? 0
      : inputs.push(...guardedInputs(c, call.filter, call.args)) - call.args.length,
  }));
  const valueOf = (slot: number) =>
    slots.includes(slot) ? `row[${inputs.length + slots.indexOf(slot)}]` : c.read(slot);
  const deferred = routines.map((list) =>
    `[${list.map(({ name, inputs }) => `(row) => ${name}(x, ${inputs.map(valueOf)})`)}]`
  );
  // Since version 16, a function that only numbers the rows does not compute its frame.
  const needsFrame = ({ create, name }: WindowCall) =>
    create || !RANKING.has(name) || c.backend.version < 16;
  const offsets = plan.calls.map((call) =>
    `[${
      [call.frame.start, call.frame.end].map(({ offset }) =>
        offset && needsFrame(call) ? c.expr(offset) : 0
      )
    }]`
  );
  const source = c.stream(plan.inputs[0]!, [...inputs, ...slots]);
  return c.reader(
    c.js`${windowRows}(${c.workspace(plan)}, ${plan}, ${layouts}, [${offsets.join()}],
      [${deferred.join()}], ${source})`,
    [...slots, ...plan.slots],
    inputs.length,
  );
}
