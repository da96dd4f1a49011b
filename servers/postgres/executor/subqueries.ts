// The subqueries that the planner has not turned into joins.
import { accumulateArrays } from "../functions/mod.ts";
import { needsGuard } from "../planner/calls/mod.ts";
import { readsAny, readsOnly } from "../planner/conditions.ts";
import {
  comparisons,
  conjuncts,
  constant,
  type Expr,
  familyOf,
  isArrayType,
} from "../plan/expr.ts";
import { isCorrelated, isVolatile, materialize, outputsOf, type Plan } from "../plan/plan.ts";
import type { Row } from "../plan/rows.ts";
import { SqlError } from "../sql_error.ts";
import { rowBytes, valueBytes } from "../storage/sizes.ts";
import type { Of } from "../syntax/ast.ts";
import { SqlArray, type Type, type Value } from "../types/mod.ts";
import type { Code } from "./code_builder.ts";
import type { Compiler } from "./compiler.ts";
import { findKey, KEY_BYTES, KeyTable } from "./key_table.ts";
import type { Workspace } from "./workspace.ts";
import { isObservable } from "../plan/observable.ts";

type Subquery = Of<Expr, "subquery">;
/** Emits an evaluation. With `isTest`, NULL need not be told from false. */
type Emitter = (isTest: boolean) => Code;

/** The right side of IN. */
export class ValueSet extends KeyTable {
  /** The result for a value that is not in it: NULL if it has NULL. */
  otherwise: false | null = false;

  get hasValues(): boolean {
    return this.size > (this.otherwise === null ? 1 : 0);
  }

  include(value: Value, workspace?: Workspace): void {
    if (value === null) this.otherwise = null;
    if (this.size === this.add([value])) workspace?.grow(KEY_BYTES + valueBytes(value));
  }
}

/** Many columns have exponentially many patterns of NULLs. Further ones are compared row by row. */
const MAX_TABLES_PER_GROUP = 16;

/** The members that have their NULLs in the same columns. */
interface Group {
  /** The other columns. */
  readonly columns: number[];
  readonly rows: Row[];
  /** Hash tables of the rows, by the columns in which some probe has had values too. */
  readonly tables: Map<string, KeyTable>;
}

function columnsWithValues(row: Row): number[] {
  return [...row.keys()].filter((column) => row[column] !== null);
}

/** The right side of IN, where that has several columns. A test takes a lookup for each pattern of NULLs. */
class RowSet {
  readonly #types: Type[];
  readonly #complete: KeyTable;
  /** By the list of their columns. */
  readonly #groups = new Map<string, Group>();
  readonly #withoutNulls: Group;
  #hasNulls = false;

  constructor(keys: Expr[], readonly workspace: Workspace) {
    this.#types = keys.map(({ type }) => type);
    this.#complete = new KeyTable(keys);
    this.#withoutNulls = this.#groupFor([...keys.keys()]);
  }

  get hasCompleteRows(): boolean {
    return this.#complete.size > 0;
  }

  get isEmpty(): boolean {
    return this.#complete.size === 0 && !this.#hasNulls;
  }

  include(row: Row): void {
    if (row.includes(null)) {
      this.#hasNulls = true;
      this.#groupFor(columnsWithValues(row)).rows.push(row);
    } else if (this.#complete.size === this.#complete.add(row)) {
      this.#withoutNulls.rows.push(row);
    } else return;
    this.workspace.grow(rowBytes(row) + KEY_BYTES * row.length);
  }

  /** NULL if only NULLs keep the row from being equal to a member. */
  test(probe: Row): boolean | null {
    const isComplete = !probe.includes(null);
    if (isComplete && this.#complete.find(probe) >= 0) return true;

    for (const group of this.#groups.values()) {
      if (isComplete && group === this.#withoutNulls) continue;
      if (group.rows.length > 0 && this.#mayHave(group, probe)) return null;
    }
    return false;
  }

  #groupFor(columns: number[]): Group {
    const key = columns.join();
    if (!this.#groups.has(key)) this.#groups.set(key, { columns, rows: [], tables: new Map() });
    return this.#groups.get(key)!;
  }

  /** Whether a row of the group equals the probe in all columns where both have values. */
  #mayHave({ columns, rows, tables }: Group, probe: Row): boolean {
    const { scheduler } = this.workspace.backend;
    const shared = columns.filter((column) => probe[column] !== null);
    const partOf = (row: Row) => shared.map((column) => row[column]!);
    const key = shared.join();
    scheduler.fuel -= tables.has(key) ? 1 : rows.length;
    if (shared.length === 0) return true;

    if (!tables.has(key) && tables.size < MAX_TABLES_PER_GROUP) {
      const table = new KeyTable(shared.map((column) => ({ type: this.#types[column]! })));
      for (const row of rows) table.add(partOf(row));
      this.workspace.grow(table.size * KEY_BYTES * shared.length);
      tables.set(key, table);
    }

    const table = tables.get(key);
    if (table) return table.find(partOf(probe)) >= 0;
    return rows.some((row) =>
      shared.every((column) =>
        familyOf(this.#types[column]!).compare!(row[column]!, probe[column]!) === 0
      )
    );
  }
}

/** The three-valued test of whether a {@linkcode ValueSet} has a value. */
export function membership(c: Compiler, source: Code, probe: Expr): Code {
  const set = c.temporary(), value = c.temporary();
  return `((${set} = ${source}).size > 0 && ((${value} = ${c.expr(probe)}) === null ? null
    : ${findKey(set, [value])} >= 0 || ${set}.otherwise))`;
}

/** The sides of the equalities that make up the test of IN, if a hash table can answer them. */
function sidesOf(test: Expr, plan: Plan): { keys: Expr[]; probes: Expr[] } | undefined {
  const slots = outputsOf(plan);
  const pairs = conjuncts(test).map((part) =>
    comparisons(part).find(({ left, operator, right }) =>
      operator === "=" && readsAny(left, slots) && readsOnly(left, slots) && !readsAny(right, slots)
    )
  );
  if (!pairs.every((pair) => pair !== undefined)) return undefined;
  return { keys: pairs.map(({ left }) => left), probes: pairs.map(({ right }) => right) };
}

/**
 * For each field that may fail, the row with NULL from that field on. In `(kind, value::int) IN …`,
 * the cast is spared where no member has the kind, as PostgreSQL's join may test that first.
 */
function guardingPrefixes(probes: Expr[]): Expr[][] {
  return [...probes.keys()].filter((at) => at > 0 && needsGuard(probes[at]!)).map((at) =>
    probes.map((probe, i) => i < at ? probe : constant(probe.type, null))
  );
}

/** IN for a row: it reads the whole subquery first, and makes the calls of its left side once. */
function rowMembership(c: Compiler, plan: Plan, keys: Expr[], probes: Expr[]): Emitter {
  const build = () =>
    c.js`const set = new ${RowSet}(${keys}, ${c.workspace()});
    ${c.forEach(plan, `set.include(${c.row(keys)});`)}
    return set;`;
  const stored = c.memoized(build, { source: plan });
  const prefixes = probes.some(isObservable) ? [] : guardingPrefixes(probes);
  return (isTest) => {
    const set = c.temporary();
    const guards = prefixes.map((prefix) => `${set}.test(${c.row(prefix)}) !== false && `);
    if (isTest) guards.unshift(`${set}.hasCompleteRows && `);
    return `(!(${set} = ${stored()}).isEmpty && ${guards.join("")}${set}.test(${c.row(probes)}))`;
  };
}

function hashed(c: Compiler, plan: Plan, expr: Subquery): Emitter | undefined {
  const sides = sidesOf(expr.args[0]!, plan);
  if (!sides) return undefined;
  const { keys, probes } = sides;
  if (keys.length > 1) return rowMembership(c, plan, keys, probes);

  const build = () =>
    c.js`const set = new ${ValueSet}(${keys}), workspace = ${c.workspace()};
    ${c.forEach(plan, `set.include(${c.expr(keys[0]!)}, workspace);`)}
    return set;`;
  const set = c.memoized(build, { source: plan });
  return (isTest) => {
    const search = membership(c, set(), probes[0]!);
    // Nothing is found in a list of NULLs, so a condition makes no call for it.
    return isTest ? `(${set()}.hasValues && ${search})` : search;
  };
}

function tooManyRows(): SqlError {
  return new SqlError("21000", "more than one row returned by a subquery used as an expression");
}

/** The body of a function that returns the value of a subquery. `value` is that of one row. */
function evaluation(c: Compiler, { mode, args }: Subquery, plan: Plan, value: Code): Code {
  switch (mode) {
    case "exists":
      return `${c.forEach(plan, "return true;")} return false;`;
    case "scalar": {
      const each = c.js`if (result !== undefined) throw ${tooManyRows}(); result = ${value};`;
      return `let result; ${c.forEach(plan, each)} return result ?? null;`;
    }
    case "array": {
      const each = c.js`values.push(${value}); workspace.grow(${valueBytes}(values.at(-1)));`;
      const finish = isArrayType(args[0]!.type) ? accumulateArrays : c.js`new ${SqlArray}`;
      return c.js`const values = [], workspace = ${c.workspace()};
        ${c.forEach(plan, each)} return ${finish}(values);`;
    }
    default: {
      const deciding = mode === "any";
      const each = `if ((${value} ?? (result = null)) === ${deciding}) return ${deciding};`;
      return `let result = ${!deciding}; ${c.forEach(plan, each)} return result;`;
    }
  }
}

/** As in PostgreSQL, an uncorrelated subquery runs once even if it is volatile. */
function emitter(c: Compiler, expr: Subquery, plan: Plan): Emitter {
  const test = expr.args[0]!;
  const correlated = isObservable(expr)
    ? c.rescans.readsParent(expr.plan)
    : isCorrelated(expr.plan);
  const lookup = expr.mode === "any" && !correlated && hashed(c, plan, expr);
  if (lookup) return lookup;
  const isRescanned = !correlated && (isVolatile(test) || !readsOnly(test, outputsOf(plan)));
  const build = () => {
    // The left side of a comparison belongs to the query around the subquery.
    const value = c.expr(test);
    return c.rescans.within(
      { driver: expr, inner: expr.plan },
      () => evaluation(c, expr, isRescanned ? materialize(plan) : plan, value),
    );
  };
  if (!isRescanned && !(correlated && (isVolatile(expr) || isObservable(test)))) {
    return c.memoized(build, { source: plan });
  }
  const routine = c.subroutine(build);
  const step = c.rescans.step(expr);
  return () => `(${step ? `${step}, ` : ""}yield* ${c.call(routine)})`;
}

export function compileSubquery(c: Compiler, expr: Subquery, isTest = false): Code {
  if (!c.subqueries.has(expr)) {
    const plan = c.optimizer.optimize(expr.plan);
    c.subqueries.set(expr, { plan, emit: c.repeated(() => emitter(c, expr, plan)) });
  }
  return c.subqueries.get(expr)!.emit(isTest);
}
