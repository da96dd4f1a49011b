import { coerce } from "../analyzer/coercion.ts";
import { tableEntry } from "../analyzer/columns.ts";
import { rootScope, rowEntry, storedExpr } from "../analyzer/stored.ts";
import { rowVersion, StoredRow } from "../analyzer/system_columns.ts";
import { byName } from "../catalog/catalog.ts";
import {
  fires,
  liveColumns,
  type Routine,
  type StoredSql,
  type Table,
  type Trigger,
} from "../catalog/objects.ts";
import type { Row } from "../plan/rows.ts";
import { partition } from "../planner/conditions.ts";
import type { Task } from "../state/wait.ts";
import type { Tuple } from "../storage/versions.ts";
import type { TriggerEvent } from "../syntax/statement_ast.ts";
import * as t from "../types/mod.ts";
import { compiledOnce, idOf } from "./basis.ts";
import { rowFunction } from "./compiler.ts";
import type { ExecutorContext, RoutineBody, Transition } from "./context.ts";
import type { Effects } from "./effects.ts";
import { compileRoutine } from "./routines.ts";

/** The variables of a trigger function after NEW and OLD. */
const VARIABLES: [string, t.Type][] = [
  ["tg_op", t.text],
  ["tg_name", t.name],
  ["tg_when", t.text],
  ["tg_level", t.text],
  ["tg_relid", t.oid],
  ["tg_relname", t.name],
  ["tg_table_name", t.name],
  ["tg_table_schema", t.name],
  ["tg_nargs", t.int4],
  ["tg_argv", t.arrayOf(t.text)],
];

/** The variables of a trigger function on a table whose rows have the type `row`. */
export function triggerVariables(row: t.Type): t.Field[] {
  return [["new", row] as const, ["old", row] as const, ...VARIABLES]
    .map(([name, type]) => ({ name, type, typmod: -1 }));
}

export const EVENT_TRIGGER_VARIABLES: readonly t.Field[] = ["tg_event", "tg_tag"]
  .map((name) => ({ name, type: t.text, typmod: -1 }));

function compileWhen(
  backend: ExecutorContext,
  table: Table,
  when: StoredSql,
): (row: Row) => t.Value[] {
  const scope = rootScope(backend);
  const rows = ["old", "new"].map((name) => ({
    name,
    slots: tableEntry(scope, table).slots,
    tuple: scope.newSlot(t.any),
  }));
  const expr = storedExpr(
    scope,
    when,
    (inner) => rows.map(({ name, slots, tuple }) => rowEntry(inner, table, slots, name, tuple)),
  );
  const inputs = [...rows.map(({ tuple }) => tuple), ...rows.flatMap(({ slots }) => slots)];
  return rowFunction(scope, inputs, [coerce(scope, expr, t.bool)]);
}

/** The rows of a row trigger. `stored` is the tuple of the new row, once it has one. */
interface RowChange {
  old?: Tuple | undefined;
  row?: Row | undefined;
  stored?: Tuple | undefined;
}

type ByEvent = Partial<Record<TriggerEvent, Trigger[]>>;

function byEvent(triggers: Trigger[]): ByEvent {
  const found: ByEvent = {};
  for (const trigger of triggers) {
    for (const event of trigger.events) (found[event] ??= []).push(trigger);
  }
  return found;
}

/** The enabled triggers of a table. `columns` are those that an UPDATE assigns. */
export class TableTriggers {
  readonly hasTransitions: boolean;
  readonly hasStatementTriggers: boolean;
  readonly #all: Trigger[];
  readonly #collected = new WeakMap<Effects, Map<TriggerEvent, Transition>>();
  readonly #bodies = new Map<Trigger, RoutineBody>();
  /** The row triggers before each event, or instead of it, and those after it. */
  readonly #beforeRow: ByEvent;
  readonly #afterRow: ByEvent;
  readonly #live: number[];
  readonly #fields: readonly t.Field[];
  readonly #schemaName: string;

  constructor(readonly backend: ExecutorContext, readonly table: Table) {
    this.#all = backend.catalog.children(table.oid, "trigger").filter((one) =>
      fires(one, backend.isReplica)
    ).sort(byName);
    for (const trigger of this.#all) this.#bodies.set(trigger, this.#compile(trigger));
    this.hasTransitions = this.#all.some(({ transitions }) => transitions);
    this.hasStatementTriggers = this.#all.some(({ forEachRow }) => !forEachRow);

    const [after, before] = partition(
      this.#all.filter((one) => one.forEachRow),
      (one) => one.timing === "after",
    );
    this.#beforeRow = byEvent(before);
    this.#afterRow = byEvent(after);
    this.#live = liveColumns(table);
    this.#fields = this.isEmpty ? [] : backend.catalog.rowType(table).fields!;
    this.#schemaName = backend.catalog.get(table.schema).name;
  }

  get hasRowTransitions(): boolean {
    return this.#all.some(({ transitions, forEachRow }) => transitions && forEachRow);
  }

  get isEmpty(): boolean {
    return this.#all.length === 0;
  }

  /** Whether `beforeRow()` may have anything to do. */
  hasBefore(event: TriggerEvent): boolean {
    return this.#beforeRow[event] !== undefined;
  }

  *beforeStatement(event: TriggerEvent, columns?: readonly number[]): Task {
    for (const trigger of this.#ofStatement("before", event)) {
      if (this.#applies(trigger, event, columns)) yield* this.#fire(trigger, event);
    }
  }

  afterStatement(effects: Effects, event: TriggerEvent, columns?: readonly number[]): void {
    const transition = this.hasTransitions ? this.collect(effects, event) : undefined;
    for (const trigger of this.#ofStatement("after", event)) {
      if (this.#applies(trigger, event, columns)) {
        effects.after(() => this.#fire(trigger, event, {}, transition), trigger);
      }
    }
    this.#collected.get(effects)?.delete(event);
  }

  /** The row to go on with, unless a trigger skips it. */
  *beforeRow(
    event: TriggerEvent,
    old: Tuple | undefined,
    row: Row | undefined,
    columns?: readonly number[],
  ): Task<Row | undefined> {
    for (const trigger of this.#beforeRow[event] ?? []) {
      if (!this.#applies(trigger, event, columns, { old, row })) continue;
      const result = yield* this.#fire(trigger, event, { old, row });
      if (!result) return undefined;
      row &&= result;
    }
    return row ?? old?.values;
  }

  afterRow(
    effects: Effects,
    event: TriggerEvent,
    change: RowChange,
    columns?: readonly number[],
  ): void {
    const transition = this.hasTransitions
      ? this.collect(effects, event, change.old?.values, change.row)
      : undefined;
    const triggers = this.#afterRow[event];
    if (!triggers) return;
    for (const trigger of triggers) {
      if (this.#applies(trigger, event, columns, change)) {
        effects.after(() => this.#fire(trigger, event, change, transition), trigger);
      }
    }
  }

  #ofStatement(timing: "before" | "after", event: TriggerEvent): Trigger[] {
    return this.#all.filter((one) =>
      !one.forEachRow && one.timing === timing && one.events.includes(event)
    );
  }

  /** Whether an UPDATE assigns one of the columns of a trigger, or one that it is generated from. */
  #isAssigned(trigger: Trigger, columns: readonly number[] = []): boolean {
    return trigger.columns.some((column) =>
      columns.includes(column) ||
      this.table.columns[column]!.default?.uses.some(([, source = -1]) => columns.includes(source))
    );
  }

  #applies(
    trigger: Trigger,
    event: TriggerEvent,
    columns: readonly number[] | undefined,
    { old, row = [], stored }: RowChange = {},
  ): boolean {
    const { backend, table } = this;
    const { when } = trigger;
    if (event === "update" && trigger.columns.length > 0 && !this.#isAssigned(trigger, columns)) {
      return false;
    }
    if (!when) return true;

    const test = compiledOnce(
      backend,
      `when ${idOf(when)} ${idOf(table)}`,
      (shared) => compileWhen(shared, table, when),
    );
    return test([old ?? null, stored ?? null, ...old?.values ?? row, ...row])[0] === true;
  }

  /** Adds a change to the transition tables of the statement. */
  collect(effects: Effects, event: TriggerEvent, old?: Row, row?: Row): Transition {
    const byEvent = this.#collected.get(effects) ?? new Map<TriggerEvent, Transition>();
    const transition = byEvent.get(event) ?? { old: [], new: [] };
    this.#collected.set(effects, byEvent.set(event, transition));
    if (old) transition.old.push(old);
    if (row) transition.new.push(row);
    return transition;
  }

  #record(row: Row, tuple?: Tuple): t.SqlRow {
    const { table } = this, values = this.#live.map((i) => row[i]!);
    return tuple && table.kind === "table"
      ? new StoredRow(this.#fields, values, rowVersion({ table, tuple }))
      : new t.SqlRow(this.#fields, values);
  }

  #compile(trigger: Trigger): RoutineBody {
    const { backend, backend: { catalog }, table } = this;
    const type = catalog.rowType(table);
    const routine = catalog.get<Routine>(trigger.routine);
    const transitions = new Map(
      Object.entries(trigger.transitions ?? {}).map(([side, name]) => [name, {
        table,
        rows: () =>
          backend.transitions.at(-1)![side as keyof Transition].map((row) => this.#record(row)),
      }]),
    );
    return compileRoutine(
      backend,
      { ...routine, transitions },
      triggerVariables(type),
      type,
      `trigger ${idOf(trigger)} ${idOf(routine)} ${idOf(table)} ${idOf(type)}`,
    );
  }

  *#fire(
    trigger: Trigger,
    event: TriggerEvent,
    { old, row, stored }: RowChange = {},
    transition?: Transition,
  ): Task<Row | undefined> {
    const { backend: { transitions }, table } = this;
    const { name, timing, forEachRow, args } = trigger;
    transitions.push(transition);
    try {
      const [result] = yield* this.#bodies.get(trigger)!([
        row ? this.#record(row, stored) : null,
        old ? this.#record(old.values, old) : null,
        event.toUpperCase(),
        name,
        timing.toUpperCase(),
        forEachRow ? "ROW" : "STATEMENT",
        table.oid,
        table.name,
        table.name,
        this.#schemaName,
        args.length,
        args.length > 0 ? new t.SqlArray(args, [args.length], [0]) : null,
      ]);
      return result ? this.#rowOf(result as t.SqlRow) : undefined;
    } finally {
      transitions.pop();
    }
  }

  #rowOf({ values }: t.SqlRow): Row {
    let next = 0;
    return this.table.columns.map(({ dropped }) => dropped ? null : values[next++] ?? null);
  }
}
