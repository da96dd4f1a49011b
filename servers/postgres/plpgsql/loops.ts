// The passes of WHILE, FOR and FOREACH (PostgreSQL 15, sections 43.6.5 to 43.6.7).
import { SqlError } from "../sql_error.ts";
import type { Of } from "../syntax/ast.ts";
import * as t from "../types/mod.ts";
import type { Iteration } from "./ast.ts";
import { openCursor, useCursor } from "./cursors.ts";
import type { Environment } from "./environment.ts";
import { notACursor, runAsCursor } from "./statements.ts";
import { lookUp } from "./variables.ts";
import { LoopRows } from "./loop_rows.ts";

const BOUND_NAMES = ["lower bound", "upper bound", "BY value"];

/** Yields before each pass, with the loop's variables set, and passes on the promises of tasks. */
type Passes = Generator<unknown, void, void>;

function* overCursor(env: Environment, iteration: Of<Iteration, "cursor">, label?: string): Passes {
  const { name, targets } = iteration, { cursors } = env.backend;
  const index = lookUp(env.variables, name), given = env.values[index]!;
  const portal = yield* openCursor(env, { ...iteration, kind: "open", scroll: false });
  const cursor = cursors.get(portal)!;
  yield* cursor.pin();

  const statement = { kind: "fetch", name, move: false, mode: "scan", count: 1 } as const;
  const next = { kind: "useCursor", name, statement } as const;
  env.declare({ name: targets[0]!.name, label, type: t.record, typmod: -1 });
  try {
    for (let result; (result = yield* useCursor(env, next)).rows.length > 0;) {
      yield env.assignRow(targets, result.fields!, result.rows[0]);
    }
  } finally {
    cursor.isPinned = false;
    cursors.delete(portal);
    env.values[index] = given;
  }
}

function* overArray(env: Environment, iteration: Of<Iteration, "array">): Passes {
  const { targets, slice } = iteration, [array, type] = yield* env.evaluate(iteration.array);
  if (array === null) throw new SqlError("22004", "FOREACH expression must not be null");
  if (!(array instanceof t.SqlArray)) {
    throw new SqlError("42804", `FOREACH expression must yield an array, not type ${type.sqlName}`);
  }

  const { values, lengths, lowerBounds } = array;
  if (!(slice >= 0 && slice <= lengths.length)) {
    throw new SqlError(
      "2202E",
      `slice dimension (${slice}) is out of the valid range 0..${lengths.length}`,
    );
  }
  const takesArray = env.isArrayVariable(targets[0]!) && targets.length === 1;
  if (slice > 0 && !takesArray) {
    throw new SqlError("42804", "FOREACH ... SLICE loop variable must be of an array type");
  }
  if (slice === 0 && takesArray) {
    throw new SqlError("42804", "FOREACH loop variable must not be of an array type");
  }

  const shape = lengths.slice(lengths.length - slice), size = shape.reduce((a, b) => a * b, 1);
  for (let at = 0; at < values.length; at += size) {
    const value = slice === 0
      ? values[at]!
      : new t.SqlArray(values.slice(at, at + size), shape, lowerBounds.slice(-slice));
    yield value instanceof t.SqlRow
      ? env.assignRow(targets, value.fields, value.values)
      : env.assign(targets[0]!, [value, slice === 0 ? type.element! : type]);
  }
}

function* overRange(env: Environment, iteration: Of<Iteration, "range">, label?: string): Passes {
  const bounds = [];
  for (const [i, expression] of iteration.bounds.entries()) {
    const bound = yield* env.evaluateAs(expression, t.int4);
    if (bound === null) throw new SqlError("22004", `${BOUND_NAMES[i]} of FOR loop cannot be null`);
    bounds.push(bound);
  }

  const [from, to, by = 1] = bounds as [number, number, number?];
  if (by <= 0) throw new SqlError("22023", "BY value of FOR loop must be greater than zero");
  const index = env.declare({ name: iteration.targets[0]!.name, label, type: t.int4, typmod: -1 });
  const sign = iteration.reverse ? -1 : 1;
  for (let i = from; sign * i <= sign * to; i += sign * by) yield env.values[index] = i;
}

function* overQuery(env: Environment, { source, targets }: Of<Iteration, "query">): Passes {
  const result = yield* runAsCursor(env, source), { fields, rows, command } = result;
  if (!fields) throw notACursor(result);

  // Without rows, the targets become NULL, and a record gets the query's fields.
  if (rows.length === 0) return env.assignRow(targets, fields);

  using batches = new LoopRows(env.backend, result);
  const outer = env.writingLoops;
  if (command !== "SELECT") env.writingLoops++;
  try {
    for (let batch; (batch = yield* batches.nextBatch()).length > 0;) {
      for (const row of batch) yield env.assignRow(targets, fields, row);
    }
  } finally {
    env.writingLoops = outer;
  }
}

/** `label` is that of the loop, and qualifies the variable that the loop declares. */
export function* passesOf(env: Environment, iteration: Iteration, label?: string): Passes {
  switch (iteration.kind) {
    case "while":
      while (yield* env.holds(iteration.condition)) yield;
      return;
    case "cursor":
      return yield* overCursor(env, iteration, label);
    case "array":
      return yield* overArray(env, iteration);
    case "range":
      return yield* overRange(env, iteration, label);
    case "query":
      return yield* overQuery(env, iteration);
  }
}
