import { quoteIdentifier } from "../functions/mod.ts";
import type { Backend } from "../session/backend.ts";
import type { Of } from "../syntax/ast.ts";
import * as t from "../types/mod.ts";
import type { Expr } from "./expr.ts";

function printConstant({ type, value }: Of<Expr, "const">, backend: Backend): string {
  const cast = type === t.unknown
    ? ""
    : `::${type === t.bpchar ? "bpchar" : backend.names.printType(type)}`;
  if (value === null) return `NULL${cast}`;
  if (type === t.bool) return String(value);
  const text = type.format(value, backend);
  const isBare = type === t.int4 ? text[0] !== "-" : type === t.numeric && /^\d+\./.test(text);
  return isBare ? text : `'${text.replaceAll("'", "''")}'${cast}`;
}

/** How tightly an expression that prints in parentheses binds; 0 if it prints without them. */
function precedence(expr: Expr): number {
  if (expr.kind !== "call") return expr.kind === "or" ? 1 : expr.kind === "and" ? 2 : 0;
  if (expr.id === "not") return 3;
  if (expr.operator === undefined) return expr.id.startsWith("IS ") ? 4 : 0;
  return "*/%".includes(expr.operator) ? 6 : "+-".includes(expr.operator) ? 5 : 4;
}

function needsParentheses(parent: Expr, index: number): boolean {
  const outer = precedence(parent);
  const inner = precedence(parent.args[index]!);
  if (outer === 0) return parent.kind === "call" && !parent.id.startsWith("function");
  return outer === 4 || inner < outer || (inner === outer && index > 0);
}

function print(expr: Expr, backend: Backend, pretty: boolean, bare: boolean): string {
  if (bare && precedence(expr) > 0) return print(expr, backend, pretty, false).slice(1, -1);
  const args = expr.args.map((arg, i) =>
    print(arg, backend, pretty, pretty && !needsParentheses(expr, i))
  );
  switch (expr.kind) {
    case "const":
      return printConstant(expr, backend);
    case "slot":
      if (expr.boundTo) return print(expr.boundTo, backend, pretty, bare);
      return expr.relation === "" ? expr.name.toUpperCase() : quoteIdentifier(expr.name);
    case "param":
      return `$${expr.index + 1}`;
    case "call":
      return expr.print(
        expr.cast && !pretty && !args[0]!.startsWith("'") ? [`(${args[0]})`] : args,
      );
    case "and":
    case "or":
      return `(${args.join(` ${expr.kind.toUpperCase()} `)})`;
    case "coalesce":
      return `COALESCE(${args.join(", ")})`;
    case "case":
      return `\nCASE${
        args.map((arg, i) =>
          i % 2 ? ` THEN ${arg}` : `\n    ${i < args.length - 1 ? "WHEN" : "ELSE"} ${arg}`
        ).join("")
      }\nEND`;
    case "let":
      return args[1]!;
    case "subquery":
      return "(SubPlan)";
  }
}

/** An expression as `pg_get_expr` prints it; `pretty` leaves out needless parentheses. */
export function printExpr(expr: Expr, backend: Backend, pretty = false): string {
  while (expr.kind === "call" && expr.cast === "implicit") expr = expr.args[0]!;
  return print(expr, backend, pretty, pretty);
}
