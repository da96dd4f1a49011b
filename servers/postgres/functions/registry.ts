import type { CallContext, Field, Type, Value } from "../types/type.ts";

/** Code that takes SQL values as positional arguments. The signature it is registered with types them. */
// deno-lint-ignore no-explicit-any
export type Implementation<Result = Value> = (...args: any[]) => Result;

/** One call in a statement, with polymorphic types resolved. */
export interface CallSite {
  readonly args: readonly Type[];
  /** For `record` with a column definition list, a type that has `fields`. */
  readonly result: Type;
  readonly context: CallContext;
}

/** The part of a function that overload resolution reads. */
export interface Signature {
  /** For an operator its symbol; a prefix operator has one argument. */
  readonly name: string;
  readonly args: readonly Type[];
  readonly result: Type;
  /** The last of `args` is the type of one or more trailing arguments, which are passed one by one. */
  readonly variadic?: boolean;
  readonly argNames?: readonly string[];
  /** The text forms of the defaults of the last arguments. */
  readonly defaults?: readonly (string | null)[];
  /** OUT parameters. With several, the result is `record` and each value a `SqlRow`. */
  readonly columns?: readonly Field[];
  /** Unless `false`, a NULL argument means no call: NULL, no rows, or a row that an aggregate skips. */
  readonly strict?: boolean;
  /** Immutable if absent. */
  readonly volatility?: "stable" | "volatile";
  /** The version of PostgreSQL that made it immutable. */
  readonly immutableSince?: number;
  /** The extension that must be installed for the function to be visible. */
  readonly extension?: string;
  /** The first version of PostgreSQL that has it, if that is later than 15. */
  readonly since?: number | undefined;
}

/** A function or an operator that returns one value. */
export interface ScalarFunction extends Signature {
  readonly kind: "scalar";
  bind(site: CallSite): Implementation;
}

/** A set-returning function. */
export interface SetFunction extends Signature {
  readonly kind: "set";
  bind(site: CallSite): Implementation<Iterable<Value>>;
}

/** The state of an aggregate for one group. */
export interface Accumulator {
  add: Implementation<void>;
  /** Takes the direct arguments, if any. A window calls it between additions. */
  result: Implementation;
}

/** An aggregate. The executor handles DISTINCT, ORDER BY and FILTER. */
export interface AggregateFunction extends Signature {
  readonly kind: "aggregate";
  /** For an ordered-set aggregate, how many of `args` are direct. The others are added in order. */
  readonly directArgs?: number;
  bind(site: CallSite): () => Accumulator;
}

/** Anything that is called by name. */
export type SqlFunction = ScalarFunction | SetFunction | AggregateFunction;

/** A row of `pg_cast`. */
export interface Cast {
  readonly source: Type;
  readonly target: Type;
  readonly context: "implicit" | "assignment" | "explicit";
  readonly volatility?: "stable";
  /** The first version of PostgreSQL that has it, if that is later than 15. */
  readonly since?: number | undefined;
  /** The function that does the same, unless that is named after the target and takes only the value. */
  readonly functionName?: string | undefined;
  /** Absent if the representation stays the same. It never sees NULL. */
  // deno-lint-ignore no-explicit-any
  readonly convert?: (value: any, context: CallContext) => Value;
}

/** Definitions by name. They are made when the name is first looked up, as most never are. */
export class Overloads<T> {
  readonly #entries = new Map<string, { makers: (() => T[])[]; made: T[] }>();

  add(name: string, make: () => T[]): void {
    const entry = this.#entries.get(name);
    if (entry === undefined) this.#entries.set(name, { makers: [make], made: [] });
    else entry.makers.push(make);
  }

  get(name: string): T[] | undefined {
    const entry = this.#entries.get(name);
    if (entry?.makers.length) entry.made.push(...entry.makers.splice(0).flatMap((make) => make()));
    return entry?.made;
  }

  names(): string[] {
    return [...this.#entries.keys()];
  }

  values(): T[][] {
    return this.names().map((name) => this.get(name)!);
  }
}

/** Functions and operators by name, and casts. */
export class Registry {
  readonly functions = new Overloads<SqlFunction>();
  readonly operators = new Overloads<ScalarFunction>();
  readonly #casts = new Map<string, Cast>();

  addFunction(definition: SqlFunction): void {
    this.functions.add(definition.name, () => [definition]);
  }

  addOperator(definition: ScalarFunction): void {
    this.operators.add(definition.name, () => [definition]);
  }

  addCast(cast: Cast): void {
    this.#casts.set(`${cast.source.oid}:${cast.target.oid}`, cast);
  }

  get casts(): Cast[] {
    return [...this.#casts.values()];
  }

  findCast(source: Type, target: Type): Cast | undefined {
    return this.#casts.get(`${source.oid}:${target.oid}`);
  }
}
