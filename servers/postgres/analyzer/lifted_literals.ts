// Statements that differ only in their literals can share a plan if those are lifted out as parameters. Unlike a
// client's parameter, a lifted literal gets its type as the literal would, and its text is read anew for each run.
import type { Expr } from "../plan/expr.ts";
import type { Row } from "../plan/rows.ts";
import type { Expression, FromItem, Of, Plannable } from "../syntax/ast.ts";
import type { Type, Value } from "../types/mod.ts";

type Literal = Of<Expression, "literal">;
type Parameter = Of<Expr, "param">;

const COMPARISONS = new Set(["=", "<>", "<", "<=", ">", ">="]);
const ARITHMETIC = new Set(["+", "-", "*", "||"]);
/** Deeper parts of a statement keep their literals. */
const MAX_DEPTH = 32;

function hasColumn(node: Expression, depth = 0): boolean {
  if (node.kind === "column") return true;
  const parts = "arg" in node ? [node.arg] : "args" in node ? node.args : [];
  return depth < MAX_DEPTH && parts.some((part) => hasColumn(part, depth + 1));
}

/**
 * The literals of a statement whose values decide neither its meaning nor the types of its result. All others
 * stay: in the select list and the keys they may have to match each other, and a pattern, a LIMIT or the argument
 * of a function shapes the plan.
 */
export class LiftableLiterals {
  /** Those that INSERT and UPDATE store. */
  readonly stored: Literal[] = [];
  /** Those that a column is compared with in WHERE and ON. */
  readonly compared: Literal[] = [];

  constructor(statement: Plannable) {
    this.#statement(statement, 0);
  }

  #statement(node: Plannable, depth: number): void {
    if (depth++ > MAX_DEPTH) return;
    for (const { query } of node.with?.tables ?? []) this.#statement(query, depth);

    if (node.kind === "setOperation") {
      this.#statement(node.left, depth);
      this.#statement(node.right, depth);
    } else if (node.kind === "insert") {
      const { source, onConflict } = node;
      if (source?.kind === "values") source.rows.flat().forEach((one) => this.#value(one));
      else if (source) this.#statement(source, depth);
      onConflict?.set?.forEach(({ value }) => this.#value(value));
    } else if ("from" in node) {
      if ("set" in node) node.set.forEach(({ value }) => this.#value(value));
      for (const item of node.from) this.#item(item, depth);
      if (node.where) this.#condition(node.where, depth);
    }
  }

  #item(item: FromItem, depth: number): void {
    if (item.kind === "subquery") this.#statement(item.query, depth);
    if (item.kind !== "join" || depth > MAX_DEPTH) return;
    this.#item(item.left, depth + 1);
    this.#item(item.right, depth + 1);
    if (item.on) this.#condition(item.on, depth);
  }

  #value(node: Expression): void {
    if (node.kind !== "operator") this.#add(this.stored, node);
    else if (ARITHMETIC.has(node.operator)) this.#addOperand(this.stored, node.args);
  }

  #condition(node: Expression, depth: number): void {
    if (depth++ > MAX_DEPTH) return;
    if (node.kind === "and" || node.kind === "or" || node.kind === "not") {
      for (const arg of node.args) this.#condition(arg, depth);
    } else if (node.kind === "operator" && COMPARISONS.has(node.operator)) {
      this.#addOperand(this.compared, node.args);
    } else if (node.kind === "in" && hasColumn(node.arg)) {
      for (const item of node.list) this.#add(this.compared, item);
    } else if (node.kind === "subquery" || node.kind === "anyQuery") {
      this.#statement(node.query, depth);
    }
  }

  #addOperand(found: Literal[], [left, right]: Expression[]): void {
    if (!right) return;
    if (hasColumn(left!)) this.#add(found, right);
    else if (hasColumn(right)) this.#add(found, left!);
  }

  #add(found: Literal[], node: Expression): void {
    while (node.kind === "cast") node = node.arg;
    if (node.kind === "literal" && (node.type === "string" || node.type === "number")) {
      found.push(node);
    }
  }
}

/** The parameters that stand for the lifted literals of one plan, and the way to compute them. */
export class LiftedLiterals {
  /** Each computes a parameter from the texts of the literals, or from an earlier parameter. */
  readonly #steps: ((texts: readonly string[], values: Row) => Value)[] = [];
  /** Equal literals share their parameters, so that the planner still sees that they are equal. */
  readonly #indexes = new Map<string, number>();
  /** The indexes of the texts that no parameter reads so far. */
  readonly #unread: Set<number>;
  readonly #positions: Set<string>;
  #hasCopy = false;

  /** `places` gives for each lifted node the index of its text, which has no sign. */
  constructor(readonly places: ReadonlyMap<Literal, number>, readonly hasCompared: boolean) {
    this.#unread = new Set(places.values());
    this.#positions = new Set(Array.from(places.keys(), ({ pos, text }) => `${pos} ${text}`));
  }

  /** Whether every literal has become a parameter, and none has got into the plan as a copy of its node. */
  get isComplete(): boolean {
    return this.#unread.size === 0 && !this.#hasCopy;
  }

  /** The parameter for a literal, if it is lifted. */
  parameterFor(node: Literal, type: Type, read: (text: string) => Value): Parameter | undefined {
    const place = this.places.get(node);
    if (place === undefined) {
      this.#hasCopy ||= this.#positions.has(`${node.pos} ${node.text}`);
      return undefined;
    }

    this.#unread.delete(place);
    const sign = node.type === "number" && node.text[0] === "-" ? "-" : "";
    const index = this.#add(`text ${sign}${place}`, (texts) => read(sign + texts[place]!));
    return { kind: "param", index, type, args: [] };
  }

  /** A parameter that is computed from another before the run, as a constant would be before planning. */
  derive(source: Parameter, type: Type, how: string, compute: (value: Value) => Value): Parameter {
    const key = `${source.index} ${type.oid} ${how}`;
    const index = this.#add(key, (_, values) => compute(values[source.index]!));
    return { kind: "param", index, type, pos: source.pos, args: [] };
  }

  /** @throws {SqlError} If a text is not valid for its type. The error has no position. */
  bind(texts: readonly string[]): Row {
    const values: Value[] = [];
    for (const step of this.#steps) values.push(step(texts, values));
    return values;
  }

  #add(key: string, step: (texts: readonly string[], values: Row) => Value): number {
    if (!this.#indexes.has(key)) this.#indexes.set(key, this.#steps.push(step) - 1);
    return this.#indexes.get(key)!;
  }
}
