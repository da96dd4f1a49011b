// CREATE RULE.
import { SqlError } from "../sql_error.ts";
import type { Of, Plannable, Sourced } from "./ast.ts";
import { plannable } from "./modifications.ts";
import { identifier, type Parser, qualifiedName, stringLiteral } from "./parser.ts";
import { query } from "./queries.ts";
import type { Definition, Statement } from "./statement_ast.ts";
import { sourced, sourcedExpression } from "./table_elements.ts";

export type RuleEvent = "insert" | "update" | "delete";
export type RuleAction = Plannable | Of<Statement, "notify">;

export function notification(p: Parser): Of<Statement, "notify"> {
  return { kind: "notify", name: identifier(p), payload: p.optional(",", stringLiteral) ?? "" };
}

export function ruleAction(p: Parser): RuleAction {
  return p.at("merge") ? p.fail() : p.optional("notify", notification) ?? plannable(p);
}

function ruleActions(p: Parser): Sourced<RuleAction>[] {
  if (p.accept("nothing")) return [];
  if (!p.accept("(")) return [sourced(p, ruleAction)];
  const actions = [];
  do {
    if (!p.at(";") && !p.at(")")) actions.push(sourced(p, ruleAction));
  } while (p.accept(";"));
  p.expect(")");
  return actions;
}

export function rule(p: Parser, replace: boolean): Definition {
  const name = identifier(p);
  p.expect("as on");
  if (p.accept("select to")) {
    // Dumps of old servers write views that depend on each other like this.
    const view = qualifiedName(p);
    if (name !== "_RETURN") {
      throw new SqlError("42P17", `view rule for "${view.name}" must be named "_RETURN"`);
    }
    const body = p.required("do instead", () => sourced(p, query));
    return {
      kind: "createView",
      name: view,
      isRule: true,
      replace,
      query: body,
      columns: undefined,
      options: undefined,
      temporary: false,
      ifNotExists: false,
    };
  }
  return {
    kind: "createRule",
    name,
    replace,
    event: p.choose("insert", "update", "delete") ?? p.fail(),
    table: p.required("to", qualifiedName),
    when: p.optional("where", sourcedExpression),
    instead: p.required("do", () => p.choose("instead", "also")) === "instead",
    actions: ruleActions(p),
  };
}
