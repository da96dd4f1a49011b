/** The steps that keep state. Each has a name, with which its keys in a task's state begin. */
import { sortable, type Task } from "./_task.ts";

/** A record in a stream. */
export interface StreamRecord<Value> {
  /** The key, as text. State is kept by key. */
  key: string | null;
  /** The value. */
  value: Value;
  /** The event time, in epoch milliseconds. */
  time: number;
}

export type Step<Value> = (record: StreamRecord<Value>, task: Task) => void | Promise<void>;

/** The aggregate of one key's records in a window. */
export interface Windowed<Value> {
  /** The window's first millisecond. */
  start: number;
  /** The millisecond after its last. */
  end: number;
  /** The aggregate. */
  value: Value;
}

export type Add<State, Value> = (state: State, value: Value, key: string | null) => State;

/** Moves a step's clock to the latest event time that it has seen. Returns the time before and after. */
function advance(task: Task, clock: string, time: number): [before: number, now: number] {
  const before = task.get<number>(clock) ?? 0;
  if (time > before) task.set(clock, time);
  return [before, Math.max(before, time)];
}

/** Returns a callback's result. If that is a promise, which its caller refuses, its rejection is not left unhandled. */
export function notAwaited<Result>(result: Result): Result {
  if (result instanceof Promise) result.catch(() => {});
  return result;
}

function fold<State, Value>(
  task: Task,
  key: string,
  record: StreamRecord<Value>,
  initial: State,
  add: Add<State, Value>,
): State {
  const stored = task.get<State>(key);
  const state = add(
    stored === undefined ? structuredClone(initial) : stored,
    record.value,
    record.key,
  );
  if (state === undefined || notAwaited(state) instanceof Promise) {
    throw new TypeError("Cannot aggregate: the function must return the new state, at once");
  }
  task.set(key, state);
  return state;
}

export function aggregate<State, Value>(
  name: string,
  initial: State,
  add: Add<State, Value>,
  emit: Step<State>,
): Step<Value> {
  return (record, task) => {
    const value = fold(task, `${name}\0${JSON.stringify(record.key)}`, record, initial, add);
    return emit({ ...record, value }, task);
  };
}

export function window<State, Value>(
  name: string,
  { sizeMs, slideMs, graceMs }: { sizeMs: number; slideMs: number; graceMs: number },
  initial: State,
  add: Add<State, Value>,
  emit: Step<Windowed<State>>,
  emitLate: Step<Value>,
): Step<Value> {
  const keyOf = (end: number) => `${name}\0window\0${sortable(end)}`;
  const lastClosedAt = (time: number) =>
    Math.floor((time - graceMs - sizeMs) / slideMs) * slideMs + sizeMs;
  return async (record, task) => {
    const [before, now] = advance(task, `${name}\0clock`, record.time);
    const closed = lastClosedAt(now);
    const last = Math.floor(record.time / slideMs) * slideMs + sizeMs;
    if (last <= closed) return await emitLate(record, task);
    for (let end = last; end > Math.max(record.time, closed); end -= slideMs) {
      fold(task, `${keyOf(end)}\0${JSON.stringify(record.key)}`, record, initial, add);
    }
    if (closed === lastClosedAt(before)) return;
    const due = await task.range<State>(keyOf(lastClosedAt(before) + 1), keyOf(closed + 1));
    for (const [stored, value] of due) {
      const [, , digits, key] = stored.split("\0");
      const end = Number(digits);
      task.set(stored, undefined);
      const result = { start: end - sizeMs, end, value };
      await emit({ key: JSON.parse(key!), value: result, time: end - 1 }, task);
    }
  };
}

/**
 * One side of a join in time. A record waits until the other side's clock has passed it, so the result
 * does not depend on the order in which the two topics are read.
 */
export function joinSide<Own, Other>(
  [own, other]: readonly [string, string],
  { withinMs, graceMs }: { withinMs: number; graceMs: number },
  emit: (record: StreamRecord<Own>, other: Other, task: Task) => void | Promise<void>,
  emitLate: Step<Own>,
): Step<Own> {
  const byKey = (side: string, key: string, time: number) =>
    `${side}\0key\0${key}\0${sortable(time)}`;
  const byTime = (side: string, time: number) => `${side}\0time\0${sortable(time)}`;
  return async (record, task) => {
    const { time } = record;
    const [before, now] = advance(task, `${own}\0clock`, time);
    if (time < now - graceMs) return await emitLate(record, task);
    const oldest = (clock: number) => clock - graceMs - withinMs;
    if (record.key !== null) {
      const key = JSON.stringify(record.key);
      const [from, to] = [
        byKey(other, key, time - withinMs),
        byKey(other, key, time + withinMs + 1),
      ];
      for (const [stored, values] of await task.range<Other[]>(from, to)) {
        const later = Math.max(time, Number(stored.slice(-16)));
        for (const value of values) await emit({ ...record, time: later }, value, task);
      }
      if (time >= oldest(task.get<number>(`${other}\0clock`) ?? 0)) {
        task.set(byKey(own, key, time), [
          ...task.get<Own[]>(byKey(own, key, time)) ?? [],
          record.value,
        ]);
        task.set(`${byTime(own, time)}\0${key}`, 0);
      }
    }
    if (now === before) return;
    for (
      const [stored] of await task.range(byTime(other, oldest(before)), byTime(other, oldest(now)))
    ) {
      const [, , digits, key] = stored.split("\0");
      task.set(stored, undefined);
      task.set(byKey(other, key!, Number(digits)), undefined);
    }
  };
}
