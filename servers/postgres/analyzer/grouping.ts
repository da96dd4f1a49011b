import { systemKeyOf } from "../catalog/system_keys.ts";
import {
  call,
  type Expr,
  hasSubquery,
  rewrite,
  sameExpr,
  type Slot,
  unchanged,
} from "../plan/expr.ts";
import { freeReferences, outputsOf, type Plan, SINGLE_ROW } from "../plan/plan.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import * as t from "../types/mod.ts";
import type { Scope } from "./scope.ts";

/** A placeholder for `GROUPING(…)`, which {@linkcode Grouping.apply} replaces. */
export function groupingCall(scope: Scope, args: Expr[], position: number): Expr {
  if (args.flatMap(freeReferences).some(({ level }) => level && level !== scope.level)) {
    throw unsupported("GROUPING of an outer query's columns", position);
  }
  if (!scope.allowed.includes("aggregate")) {
    throw new SqlError("42803", `grouping operations are not allowed in ${scope.clause}`, {
      position,
    });
  }
  if (args.length > 31) {
    throw new SqlError("54023", "GROUPING must have fewer than 32 arguments", { position });
  }
  scope.level.hasGrouping = true;
  return call(t.int4, args, {
    id: "grouping",
    strict: true,
    run: unchanged,
    print: (texts) => `GROUPING(${texts.join(", ")})`,
  });
}

/** A key that belongs to one column of the select list, and differs from every other expression. */
export function columnKey(expr: Expr, column: number): Expr {
  const id = `column ${column}`;
  return {
    ...call(expr.type, [expr], { id, strict: true, run: unchanged, print: String }),
    typmod: expr.typmod,
  };
}

/** Numbers the columns of each subquery by position, since each analysis gives them new slots. */
function withColumnPositions(expr: Expr): Expr {
  return rewrite(expr, (part) => {
    if (part.kind !== "subquery") return undefined;

    const columns = outputsOf(part.plan);
    const byPosition = (operand: Expr) =>
      operand.kind === "slot" && columns.includes(operand.slot)
        ? { ...operand, slot: -1 - columns.indexOf(operand.slot) }
        : undefined;
    return { ...part, args: part.args.map((arg) => withColumnPositions(rewrite(arg, byPosition))) };
  });
}

/** Whether an expression repeats a key, which may be a comparison such as `a IN (SELECT …)`. */
export function sameKey(key: Expr, expr: Expr): boolean {
  if (sameExpr(key, expr)) return true;
  return key.kind === expr.kind && hasSubquery(key) &&
    sameExpr(withColumnPositions(key), withColumnPositions(expr));
}

function isColumnKeyOf(key: Expr, expr: Expr): boolean {
  return key.kind === "call" && /^column \d+$/.test(key.id) && sameExpr(key.args[0]!, expr);
}

/** The keys of a grouped query. A key that is a column keeps its slot, so subqueries still find it. */
export class Grouping {
  readonly #scope: Scope;
  readonly #keys: Expr[] = [];
  readonly #outputs: Slot[] = [];
  readonly #sets: number[][];
  readonly #setIndex: Slot;

  constructor(scope: Scope, sets: Expr[][]) {
    this.#scope = scope;
    this.#setIndex = scope.newSlot(t.int4);
    this.#sets = sets.map((set) => [...new Set(set.map((key) => this.#add(key)))]);
  }

  /** Rewrites an expression to be evaluated for each group. */
  apply(expr: Expr): Expr {
    return rewrite(expr, (part) => {
      const key = part.kind === "const" ? undefined : this.#outputs[this.#indexOf(part)];
      if (key) return key;
      if (part.kind === "call" && part.id === "grouping") return this.#mask(part);
      if (part.kind === "slot") this.#require(part, false);
      if (part.kind === "subquery") {
        for (const column of freeReferences(part.plan)) this.#require(column, true);
      }
    });
  }

  plan(input: Plan, hasGroupBy: boolean): Plan {
    const calls = this.#scope.level.aggregates.map((one) => ({
      ...one,
      directArgs: one.directArgs.map((arg) => this.apply(arg)),
    }));
    const slots = [...this.#outputs, ...calls.map(({ slot }) => slot), this.#setIndex].map((
      { slot },
    ) => slot);
    return {
      kind: "aggregate",
      inputs: [calls.length + this.#keys.length === 0 ? SINGLE_ROW : input],
      slots,
      keys: this.#keys,
      sets: this.#sets,
      hasGroupingSets: this.#sets.length > 1 || (hasGroupBy && this.#keys.length === 0),
      calls,
    };
  }

  #indexOf(expr: Expr): number {
    return this.#keys.findIndex((key) => sameKey(key, expr));
  }

  #add(key: Expr): number {
    const index = this.#indexOf(key);
    if (index >= 0) return index;
    this.#outputs.push(
      key.kind === "slot" && key.level === this.#scope.level
        ? key
        : this.#scope.newSlot(key.type, undefined, key.typmod),
    );
    return this.#keys.push(key) - 1;
  }

  #mask(placeholder: Expr & { kind: "call" }): Expr {
    const indexes = placeholder.args.map((arg) => {
      const index = this.#indexOf(arg);
      return index >= 0 ? index : this.#keys.findIndex((key) => isColumnKeyOf(key, arg));
    });
    const stray = placeholder.args[indexes.indexOf(-1)];
    if (stray) {
      throw new SqlError(
        "42803",
        "arguments to GROUPING must be grouping expressions of the associated query level",
        { position: stray.pos },
      );
    }
    const masks = this.#sets.map((set) =>
      indexes.reduce((mask, index) => mask * 2 + (set.includes(index) ? 0 : 1), 0)
    );
    return {
      ...placeholder,
      id: `grouping ${indexes}`,
      args: [this.#setIndex],
      run: (set) => masks[set]!,
    };
  }

  /** Whether the primary key of the column's table is in every grouping set. */
  #isDetermined({ relation }: Slot): boolean {
    const table = this.#scope.level.entries.find(({ name }) => name === relation)?.table;
    const primary = table &&
      this.#scope.backend.catalog.children(table.oid, "constraint").find(({ type }) =>
        type === "primary"
      );
    const has = (set: number[], column: number) =>
      set.some((i) =>
        this.#outputs[i]!.relation === relation && this.#outputs[i]!.origin?.[1] === column
      );
    this.#scope.use(primary);
    const key = primary?.columns ?? (table && systemKeyOf(table));
    return key !== undefined && this.#sets.every((set) => key.every((column) => has(set, column)));
  }

  #require(column: Slot, inSubquery: boolean): void {
    if (column.level !== this.#scope.level || this.#indexOf(column) >= 0) return;
    if (this.#isDetermined(column)) return void this.#add(column);
    const name = `"${column.relation}.${column.name}"`;
    const message = inSubquery
      ? `subquery uses ungrouped column ${name} from outer query`
      : `column ${name} must appear in the GROUP BY clause or be used in an aggregate function`;
    throw new SqlError("42803", message, { position: column.pos });
  }
}
