// Typed expressions as SQL, laid out as PostgreSQL's `pg_get_expr` does it.
import type { CatalogContext } from "../catalog/context.ts";
import type { Of } from "../syntax/ast.ts";
import { quoteIdentifier } from "../syntax/quote.ts";
import * as t from "../types/mod.ts";
import { baseType, type Expr, unchanged } from "./expr.ts";
import { builtins } from "../functions/mod.ts";

/** Marks a line break of the layout. No SQL text can contain it. */
export const BREAK = "\0";
const CASE_INDENT = 4;

/** The classes of expressions whose operands may need parentheses. */
type Form = "or" | "and" | "not" | "sum" | "product" | "operator" | "quantified" | "cast" | "atom";

function formOf(expr: Expr): Form {
  if (expr.kind === "let") return formOf(expr.args[1]!);
  if (expr.kind === "slot" && expr.boundTo) return formOf(expr.boundTo);
  if (expr.kind !== "call") return expr.kind === "or" || expr.kind === "and" ? expr.kind : "atom";
  const { id, args } = expr;
  if (id === "not") return id;
  if (expr.cast) return "cast";
  if (/ (?:ANY|ALL)$/.test(id)) return "quantified";
  if (args.length === 2 && /^[-+*/%]$/.test(id)) return /[-+]/.test(id) ? "sum" : "product";
  return expr.operator || /^(?:IS|COLLATE|operator) /.test(id) ? "operator" : "atom";
}

/** Whether a cast only relabels a string, or converts a value through its text. */
function lacksFunction({ run, type, args }: Of<Expr, "call">): boolean {
  const source = baseType(args[0]!.type);
  if (type.base || source.oid === type.oid) return false;
  const involvesText = [source, type].some((side) => t.inCategory(side, "string"));
  return involvesText && (run === unchanged || !builtins().findCast(source, type));
}

function needsParentheses(child: Expr, outer: Form, index: number): boolean {
  const inner = child.kind === "subquery" ? "operator" : formOf(child);
  if (inner === "atom" || outer === "atom") return false;
  if (inner === "cast") {
    return child.kind === "call" && lacksFunction(child) &&
      needsParentheses(child.args[0]!, "cast", 0);
  }
  if (inner === "quantified") return true;
  if (inner === "or") return outer !== "or";
  if (outer === "and" || outer === "or") return false;
  if (outer === "not") return inner === "and" || inner === "not";
  if (outer === "sum" && inner === "product") return false;
  return inner !== outer || inner === "operator" || index > 0;
}

/** `IS DOCUMENT` has no parentheses of its own, and would be read as a test of the whole operation. */
function isBareTest(child: Expr, outer: Form): boolean {
  return child.kind === "call" && child.id === "function xmlisdocument" &&
    ["sum", "product", "operator", "quantified", "cast"].includes(outer);
}

export function withoutImplicitCasts(expr: Expr): Expr {
  return expr.kind === "call" && expr.cast === "implicit"
    ? withoutImplicitCasts(expr.args[0]!)
    : expr;
}

/** Turns the marks of line breaks into real ones. */
export function layOut(text: string): string {
  return text.split(BREAK).map((line, i, all) => i < all.length - 1 ? line.trimEnd() : line).join(
    "\n",
  );
}

/** Prints expressions. `pretty` leaves out needless parentheses. */
export class ExprPrinter {
  protected indent = 0;

  constructor(readonly backend: CatalogContext, readonly pretty: boolean) {}

  expr(expr: Expr): string {
    const form = formOf(expr);
    const isInfix = expr.kind === "call" && expr.id === "function timezone";
    const isStandard = expr.syntax?.kind === "call" && expr.syntax.standard &&
      expr.syntax.name.name !== "like_escape";
    const operands = () =>
      expr.args.map((arg, i) =>
        this.operand(isStandard ? withoutImplicitCasts(arg) : arg, isInfix ? "cast" : form, i)
      );
    switch (expr.kind) {
      case "const":
        return this.#constant(expr);
      case "slot":
        if (expr.boundTo) return this.expr(expr.boundTo);
        return expr.relation === "" ? expr.name.toUpperCase() : quoteIdentifier(expr.name);
      case "param":
        return `$${expr.index + 1}`;
      case "call":
        if (form === "cast") return this.#cast(expr);
        if (expr.id === "whole row" && expr.type.oid !== t.record.oid) {
          return `${quoteIdentifier(expr.type.name)}.*`;
        }
        return form !== "atom" && this.pretty
          ? expr.print(operands()).slice(1, -1)
          : expr.print(operands());
      case "and":
      case "or":
        return this.enclose(operands().join(` ${expr.kind.toUpperCase()} `));
      case "coalesce":
        return `COALESCE(${operands().join(", ")})`;
      case "case":
        return this.#case(expr);
      case "let":
        return this.expr(expr.args[1]!);
      case "subquery":
        return "(SubPlan)";
    }
  }

  operand(expr: Expr, outer: Form, index = 0): string {
    const isEnclosed = isBareTest(expr, outer) ||
      this.pretty && needsParentheses(expr, outer, index);
    return isEnclosed ? `(${this.expr(expr)})` : this.expr(expr);
  }

  /** Adds parentheses that only the plain form has. */
  enclose(text: string): string {
    return this.pretty ? text : `(${text})`;
  }

  newline(offset = 0): string {
    return BREAK + " ".repeat(Math.max(0, this.indent + offset));
  }

  indented<T>(amount: number, print: () => T): T {
    this.indent += amount;
    const result = print();
    this.indent -= amount;
    return result;
  }

  #constant({ type, value }: Of<Expr, "const">, labelled = type !== t.unknown): string {
    const label = labelled ? `::${this.backend.names.printCastTarget(type)}` : "";
    if (value === null) return `NULL${label}`;
    if (type === t.bool) return String(value);
    const text = type.format(value, this.backend);
    const isBare = type === t.int4 ? text[0] !== "-" : type === t.numeric && /^\d+\./.test(text);
    return isBare ? text : `'${text.replaceAll("'", "''")}'${label}`;
  }

  /** A change of type and the modifier that follows it print as one cast. */
  #cast({ args, type, print }: Of<Expr, "call">): string {
    let arg = args[0]!;
    if (arg.kind === "const" && arg.type.oid === type.oid) {
      return print([this.#constant(arg, false)]);
    }
    if (type === t.record) return this.expr(arg);
    if (arg.kind === "call" && arg.id === "row") return print([this.expr(arg)]);
    if (type.base) arg = withoutImplicitCasts(arg);
    else if (formOf(arg) === "cast" && arg.type.oid === type.oid && arg.typmod === -1) {
      const isEnclosed = this.pretty && needsParentheses(arg, "cast", 0);
      arg = arg.args[0]!;
      if (isEnclosed) return print([`(${this.operand(arg, "cast")})`]);
    }
    return print([this.enclose(this.operand(arg, "cast"))]);
  }

  #case({ args, syntax }: Expr): string {
    const tests = args.slice(0, -1).filter((_, i) => i % 2 === 0);
    const hasSubject = syntax?.kind === "case" && syntax.subject &&
      tests.every(({ kind }) => kind === "call");
    const body = this.indented(CASE_INDENT, () =>
      [
        hasSubject ? `CASE ${this.expr(withoutImplicitCasts(tests[0]!.args[0]!))}` : "CASE",
        ...tests.map((test, i) =>
          `WHEN ${this.expr(hasSubject ? withoutImplicitCasts(test.args[1]!) : test)} THEN ${
            this.expr(args[2 * i + 1]!)
          }`
        ),
        `ELSE ${this.expr(args.at(-1)!)}`,
      ].join(this.newline()));
    return `${this.newline()}${body}${this.newline()}END`;
  }
}

export function printExpr(expr: Expr, backend: CatalogContext, pretty = false): string {
  return layOut(new ExprPrinter(backend, pretty).expr(withoutImplicitCasts(expr)));
}

/** Prints the columns of the slots that `isQualified` chooses with the name of their relation. */
class QualifyingPrinter extends ExprPrinter {
  constructor(backend: CatalogContext, readonly isQualified: (slot: number) => boolean) {
    super(backend, false);
  }

  override expr(expr: Expr): string {
    const text = super.expr(expr);
    if (expr.kind !== "slot" || expr.boundTo || !expr.relation) return text;
    return this.isQualified(expr.slot) ? `${quoteIdentifier(expr.relation)}.${text}` : text;
  }
}

/** Prints an expression over several relations, as EXPLAIN does. */
export function printQualified(
  expr: Expr,
  backend: CatalogContext,
  isQualified: (slot: number) => boolean = () => true,
): string {
  return layOut(new QualifyingPrinter(backend, isQualified).expr(withoutImplicitCasts(expr)));
}

/** An operator, which may have a schema. */
export function operatorText(operator: string): string {
  return operator.includes(".") ? `OPERATOR(${operator})` : operator;
}
